import { PairFingerprint, type StoredPair } from '@flotilla/protocol/internal';

export interface CutRange {
  readonly pairs: StoredPair[];
  readonly fingerprint: PairFingerprint;
}

/** Cuts pairs into ranges that a replica can compare in one step. It yields at least one range, which may be empty. */
export async function* cutRanges(
  pages: AsyncIterable<Iterable<StoredPair>>,
): AsyncGenerator<CutRange, void, undefined> {
  const ranges: CutRange[] = [];
  for await (const page of pages) {
    append(ranges, page);
    yield* ranges.splice(0, ranges.length - 2);
  }
  // The last two ranges share their pairs, as in a B-tree. Otherwise each insert into a full range would add a tiny
  // one.
  const rest = ranges.flatMap(({ pairs }) => pairs);
  const half = ranges.length === 2 ? Math.ceil(rest.length / 2) : rest.length;
  yield* append([], rest.slice(0, half));
  if (half < rest.length) yield* append([], rest.slice(half));
}

function append(ranges: CutRange[], pairs: Iterable<StoredPair>): CutRange[] {
  let last = ranges.at(-1) ?? begin(ranges);
  for (const pair of pairs) {
    if (last.fingerprint.isFull) last = begin(ranges);
    last.pairs.push(pair);
    last.fingerprint.add(pair.key, pair.value, pair.modRevision);
  }
  return ranges;
}

function begin(ranges: CutRange[]): CutRange {
  const range = { pairs: [], fingerprint: new PairFingerprint() };
  ranges.push(range);
  return range;
}
