// The arguments of an operator's requests, which travel as calls with the question `tenant`.
import { type Codec, rest, union, utf8, varint } from '@flotilla/bytes/internal';
import { malformed } from '@flotilla/errors/internal';

export const NOT_AN_ADMIN_REQUEST: ReturnType<typeof malformed> = malformed('an admin request for a tenant');

export type AdminWrite =
  /** A part of a file. Its outcome is false if the leader lacks the earlier ones. */
  | { readonly kind: 'upload'; readonly id: string; readonly offset: number; readonly bytes: Uint8Array }
  /** Its outcome is false if the leader lacks the upload. */
  | { readonly kind: 'replace'; readonly id: string; readonly size: number; readonly baseline: number }
  /**  Its outcome is false if the tenant is missing. */
  | { readonly kind: 'vacuum' }
  /**
   * Like `replace`, with a second upload that has the timers. Its outcome is a `RestoreOutcome`, or false if the leader
   * lacks an upload.
   */
  | {
      readonly kind: 'restore';
      readonly id: string;
      readonly size: number;
      readonly workId: string;
      readonly workSize: number;
    }
  /**  It changes nothing. Its outcome is the `GivenMigrations` of a file that replaces the tenant. */
  | { readonly kind: 'migrations' };

const id = utf8(32);

export const ADMIN_WRITE: Codec<AdminWrite> = union('admin request for a tenant', {
  upload: [0, { id, offset: varint, bytes: rest }],
  replace: [1, { id, size: varint, baseline: varint }],
  vacuum: [2, {}],
  restore: [3, { id, size: varint, workId: id, workSize: varint }],
  migrations: [4, {}],
});
