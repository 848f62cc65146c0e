// An index is a map with six kinds of entries. The first letter of a key says which kind it has.
// machine-entries.ts has three more.
import { blob, type Codec, list, struct, u32, utf8, varint } from '@flotilla/bytes/internal';
import { PAGE_BYTES, type TenantRecord } from '@flotilla/tenants/internal';

/** Bytes that were compressed, encrypted and put into a pack by themselves. */
export interface Chunk {
  /** The first `HASH_BYTES` of the SHA-256 of its plain bytes. */
  readonly hash: Uint8Array;
  readonly pack: number;
  readonly offset: number;
  readonly length: number;
}

export const CHUNK: Codec<Chunk> = struct<Chunk>({ hash: blob(), pack: varint, offset: varint, length: varint });

export interface PackEntry {
  readonly name: string;
  readonly size: number;
  readonly sha256: Uint8Array;
}

export const PACK: Codec<PackEntry> = struct({ name: utf8(), size: varint, sha256: blob() });

export function packKey(number: number): string {
  return `p${number}`;
}

/** The pairs of a group from the key of the entry up to the key of the next one. The first range has the empty key. */
export interface RangeEntry {
  /** See `PairFingerprint`. It is empty while a tenant whose record is in the range has not been copied. */
  readonly fingerprint: Uint8Array;
  /** The number of plain bytes. */
  readonly size: number;
  readonly chunk: Chunk;
}

export const RANGE: Codec<RangeEntry> = struct({ fingerprint: blob(), size: varint, chunk: CHUNK });

/** The first stored key of a range follows it, as a one-byte string. */
export function rangePrefix(group: number): string {
  return `r${group}/`;
}

/** A range whose pairs have changed since its chunk was stored. Only an index of version 2 has such entries. */
export interface PatchedEntry extends Omit<RangeEntry, 'chunk'> {
  /** The numbers of the bundles that have its patches, the oldest first. */
  readonly bundles: readonly number[];
  /** The plain bytes of all those patches. */
  readonly patchBytes: number;
}

export const PATCHED: Codec<PatchedEntry> = struct({
  fingerprint: blob(),
  size: varint,
  bundles: list(varint),
  patchBytes: varint,
});

/** The first stored key of a range follows it. Its entry overrides the fingerprint and the size of that range. */
export function patchedPrefix(group: number): string {
  return `q${group}/`;
}

/** The patches that one run has made for neighbouring ranges. They share a chunk, which compresses better. */
export type BundleEntry = Omit<RangeEntry, 'fingerprint'>;

export const BUNDLE: Codec<BundleEntry> = struct({ size: varint, chunk: CHUNK });

/** The number of a bundle follows it. */
export function bundlePrefix(group: number): string {
  return `b${group}/`;
}

/** Whether a reader of index version 1 would overlook an entry, and so restore outdated pairs. */
export function needsPatches(key: string): boolean {
  return key.startsWith('q');
}

/** Says which content the segments of a tenant have. It is missing while they change. */
export type CopyEntry = Pick<TenantRecord, 'version' | 'pages' | 'sum'>;

export const COPY: Codec<CopyEntry> = struct({ version: varint, pages: varint, sum: u32 });

/** The stored key of a tenant's record follows it, as a one-byte string. */
export function copyPrefix(group: number): string {
  return `c${group}/`;
}

export function isCopyOf(copy: CopyEntry | undefined, { version, pages, sum }: TenantRecord): boolean {
  return copy?.version === version && copy.pages === pages && copy.sum === sum;
}

export interface PageChunk {
  /** What its pages add to the sum in the record of the tenant. */
  readonly sum: number;
  readonly chunk: Chunk;
}

export const SEGMENT: Codec<readonly PageChunk[]> = list(struct<PageChunk>({ sum: u32, chunk: CHUNK }));

export function segmentKey(tenant: string, number: number): string {
  return `s${number}/${tenant}`;
}

/** The pages of a file whose chunks share one entry. */
export interface Segment {
  readonly number: number;
  /** Its first page, counted from 1. */
  readonly page: number;
  readonly pages: number;
  readonly chunkPages: number;
}

/**
 * The first MiB of a file has chunks of 16 KiB, so that one row of a small tenant does not upload all of it. The rest
 * has chunks of 64 KiB, which keeps the index small.
 */
const FIRST_SEGMENT = { pages: 256, chunkPages: 4 };
const LATER_SEGMENT = { pages: 4_096, chunkPages: 16 };

export function* segmentsOf(filePages: number): Generator<Segment, void, undefined> {
  for (let [number, page] = [0, 1]; page <= filePages; number++) {
    const { pages, chunkPages } = number === 0 ? FIRST_SEGMENT : LATER_SEGMENT;
    yield { number, page, pages: Math.min(pages, filePages - page + 1), chunkPages };
    page += pages;
  }
}

/** The plain bytes of the chunk at that place of a segment. */
export function chunkSize({ pages, chunkPages }: Segment, place: number): number {
  return Math.min(chunkPages, pages - place * chunkPages) * PAGE_BYTES;
}
