// To find what has changed in a range, the writer needs a digest of each stored pair, but not the pair.
import { crc32c } from '@flotilla/bytes';
import type { StoredPair } from '@flotilla/protocol/internal';
import { encodePairs, type RangePatch } from '../format/range-patch.js';

/** A digest takes 8 bytes. The ranges beyond so many pairs are read from the store whenever they change. */
const PAIRS_MAX = 4_000_000;
/** So much of a revision fits into a number beside a checksum. */
const REVISIONS = 2 ** 21;

/** The digests of the ranges that have changed since the writer began. */
export class KnownDigests {
  readonly #byRange = new Map<string, Float64Array>();
  #count = 0;

  get(group: number, first: string): Float64Array | undefined {
    return this.#byRange.get(`${group}/${first}`);
  }

  /** Call it whenever the stored pairs of a range change. @param digests Undefined if they are not known */
  set(group: number, first: string, digests: Float64Array | undefined): void {
    this.#count -= this.get(group, first)?.length ?? 0;
    this.#byRange.delete(`${group}/${first}`);
    if (digests === undefined || this.#count + digests.length > PAIRS_MAX) return;
    this.#byRange.set(`${group}/${first}`, digests);
    this.#count += digests.length;
  }
}

/** As in `PairFingerprint`, the revision tells pairs apart, and the checksum covers a history that has changed. */
export function digestsOf(pairs: readonly StoredPair[]): Float64Array {
  return Float64Array.from(pairs, ({ key, value, modRevision }) => {
    const checksum = crc32c(value, crc32c(key, Math.floor(modRevision / REVISIONS)));
    return (modRevision % REVISIONS) * 2 ** 32 + checksum;
  });
}

/** Undefined if two pairs of one transaction have the same digest. @param digests Those of the pairs */
export function patchBetween(
  earlier: Float64Array,
  digests: Float64Array,
  pairs: readonly StoredPair[],
): RangePatch | undefined {
  const [before, after] = [new Set(earlier), new Set(digests)];
  if (before.size < earlier.length || after.size < digests.length) return undefined;
  return {
    removed: [...earlier.keys()].filter((at) => !after.has(earlier[at] as number)),
    added: encodePairs(pairs.filter((_, at) => !before.has(digests[at] as number))),
  };
}
