import { compare, crc32c } from '@flotilla/bytes';
import { fromOneByteString, PairFingerprint, type StoredPair, toOneByteString } from '@flotilla/protocol/internal';

/**
 * A new range is filled to a share between these, so that inserts do not split it at once. The share varies, or all
 * ranges of a growing cluster would split in the same run.
 */
const FILL = { least: 0.5, most: 0.75 };

export interface CutRange {
  /** A stored key, as a one-byte string. */
  readonly first: string;
  readonly pairs: StoredPair[];
  readonly fingerprint: PairFingerprint;
}

/**
 * Cuts pairs into ranges that a replica can compare in one step. Earlier ranges keep their first keys, so that they can
 * be patched. The range before an empty one takes its keys, so only the first range of a group may be empty.
 *
 * @param firsts Those of the earlier ranges, ascending. No pair lies before the first
 */
export async function* cutRanges(
  pages: AsyncIterable<Iterable<StoredPair>>,
  firsts: readonly [string, ...string[]],
): AsyncGenerator<CutRange, void, undefined> {
  const bounds = firsts.map((first) => fromOneByteString(first));
  let [range, next] = [rangeOf(firsts[0], []), 1];
  for await (const page of pages) {
    for (const pair of page) {
      for (; next < bounds.length && compare(pair.key, bounds[next] as Uint8Array) >= 0; next++) {
        if (isKept(range)) yield range;
        range = rangeOf(firsts[next] as string, []);
      }
      while (range.fingerprint.isFull) {
        const start = startOf(range);
        yield start;
        const rest = range.pairs.slice(start.pairs.length);
        range = rangeOf(toOneByteString((rest[0] ?? pair).key), rest);
      }
      add(range, pair);
    }
  }
  if (isKept(range)) yield range;
}

function isKept({ first, pairs }: CutRange): boolean {
  return pairs.length > 0 || first === '';
}

function startOf({ first, pairs }: CutRange): CutRange {
  const fill = FILL.least + ((FILL.most - FILL.least) * crc32c((pairs[0] as StoredPair).key)) / 2 ** 32;
  const start = rangeOf(first, []);
  for (const pair of pairs) if (start.fingerprint.fill < fill) add(start, pair);
  return start;
}

function rangeOf(first: string, pairs: readonly StoredPair[]): CutRange {
  const range = { first, pairs: [], fingerprint: new PairFingerprint() };
  for (const pair of pairs) add(range, pair);
  return range;
}

function add({ pairs, fingerprint }: CutRange, pair: StoredPair): void {
  pairs.push(pair);
  fingerprint.add(pair.key, pair.value, pair.modRevision);
}
