import {
  blob,
  type Codec,
  embedded,
  decode,
  encode,
  flag,
  list,
  mapOf,
  optional,
  struct,
  utf8,
  varint,
} from '@flotilla/bytes/internal';
import { type BackupHead, HEAD } from '@flotilla/protocol/internal';

/*
 * The object of an index has the magic, a byte for the version, a byte that says whether it is encrypted, the sealed
 * content, and the SHA-256 of all these. So a content that cannot be decrypted means a wrong key, and not damage.
 */
export const INDEX_MAGIC = 'FLOTINDX';
/** The version of an index without patches. */
export const FIRST_INDEX_VERSION = 1;
export const PATCHES_INDEX_VERSION = 2;
/** The version of an index of state machines over bytes, and the highest that this build reads. */
export const INDEX_VERSION = 3;
/** Enough for about 1 TiB of large tenants, or for 250 GiB of small ones. */
export const INDEX_BYTES_MAX: number = 512 * 1_048_576;

/** What a point has beside its pairs and files. */
export interface PointFacts {
  readonly head: BackupHead;
  readonly hasTenants: boolean;
  /** In the order of the groups in the head. */
  readonly revisions: readonly number[];
  /** The token keys and revocations. */
  readonly access: Uint8Array | undefined;
}

export interface IndexContent {
  /** Its own name, so that nobody can give it another time by renaming it. */
  readonly name: string;
  /** The index whose entries it changes. */
  readonly parent: string | undefined;
  /** Undefined in a partial index. */
  readonly point: PointFacts | undefined;
  /** How many packs the series has, and how many of the first ones were read back. */
  readonly packs: number;
  readonly checkedPacks: number;
  /** An undefined value removes the entry of an ancestor. */
  readonly entries: ReadonlyMap<string, Uint8Array | undefined>;
}

export const INDEX: Codec<IndexContent> = struct<IndexContent>({
  name: utf8(),
  parent: optional(utf8()),
  point: optional(
    struct<PointFacts>({
      // The codec of a head reads up to the end of its bytes.
      head: embedded(
        (head) => encode(HEAD, head),
        (bytes) => decode(HEAD, bytes),
      ),
      hasTenants: flag,
      revisions: list(varint),
      access: optional(blob()),
    }),
  ),
  packs: varint,
  checkedPacks: varint,
  entries: mapOf(utf8(), optional(blob())),
});
