// The arguments of an operator's orders, which travel as calls with the question `tenant`.
import { type Codec, rest, union, utf8, varint } from '@flotilla/bytes/internal';
import { malformed } from '@flotilla/errors/internal';

export const NOT_AN_ORDER: ReturnType<typeof malformed> = malformed('an order for a tenant');

export type WriteOrder =
  /** A part of a file. Its outcome is false if the leader lacks the earlier ones. */
  | { readonly kind: 'upload'; readonly id: string; readonly offset: number; readonly bytes: Uint8Array }
  /** Its outcome is false if the leader lacks the upload. */
  | { readonly kind: 'replace'; readonly id: string; readonly size: number; readonly baseline: number }
  /** From release 0.9. Its outcome is false if the tenant is missing. */
  | { readonly kind: 'vacuum' };

const id = utf8(32);

export const WRITE_ORDER: Codec<WriteOrder> = union('order for a tenant', {
  upload: [0, { id, offset: varint, bytes: rest }],
  replace: [1, { id, size: varint, baseline: varint }],
  vacuum: [2, {}],
});
