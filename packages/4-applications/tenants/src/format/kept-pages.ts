// How a backup asks for a version of a tenant's file. No member remembers the copy, so any replica can serve any part.
import { type Codec, list, rest, struct, trailing, union, varint } from '@flotilla/bytes/internal';
import { QUALIFIED_KEY } from '@flotilla/protocol/internal';

/** The name of the order. */
export const READ_KEPT_PAGES = 'backup';

/** One answer has the hashes of at most so many pages. */
export const HASHED_PAGES_MAX = 4_096;
/** The hash of a chunk is the first half of its SHA-256. */
export const HASH_BYTES = 16;

export interface PagesQuestion {
  readonly key: string;
  readonly version: number;
  /** The first one, from 1. */
  readonly page: number;
  /** The members whose pages did not match the record. */
  readonly passedOver: readonly number[];
  /**  Without it, the answer has as many pages as fit. */
  readonly part?:
    | { readonly kind: 'pages'; readonly count: number }
    /** In the place of so many pages, a hash for each chunk of them. The size of a chunk is a power of two. */
    | { readonly kind: 'hashes'; readonly count: number; readonly chunkPages: number }
    | undefined;
}

export type PagesAnswer =
  /** There are none while a large change of the tenant is being finished. */
  | { readonly kind: 'pages'; readonly node: number; readonly bytes: Uint8Array }
  /** No replica that answers has that version. */
  | { readonly kind: 'lost' }
  /** All replicas that answer were passed over. */
  | { readonly kind: 'damaged' };

export const PAGES_QUESTION: Codec<PagesQuestion> = struct<PagesQuestion>({
  key: QUALIFIED_KEY,
  version: varint,
  page: varint,
  passedOver: list(varint),
  part: trailing(
    union('part of a tenant', { pages: [0, { count: varint }], hashes: [1, { count: varint, chunkPages: varint }] }),
  ),
});

export const PAGES_ANSWER: Codec<PagesAnswer> = union('pages for a backup', {
  pages: [0, { node: varint, bytes: rest }],
  lost: [1, {}],
  damaged: [2, {}],
});
