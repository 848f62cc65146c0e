import { blob, ByteWriter, type Codec, compare, list, mapOf, struct, utf8, varint } from '@flotilla/bytes/internal';
import { readStoredPairs, type StoredPair, writeStoredPair } from '@flotilla/protocol/internal';

/** What one run has changed in a range. A pair with a new value is both removed and added. */
export interface RangePatch {
  /** Positions among the earlier pairs. */
  readonly removed: readonly number[];
  /** As `encodePairs` writes them. */
  readonly added: Uint8Array;
}

/** The plain bytes of a bundle: its patches, by the first key of each range. */
export const PATCHES: Codec<ReadonlyMap<string, RangePatch>> = mapOf(
  utf8(),
  struct<RangePatch>({ removed: list(varint), added: blob() }),
);

export function applyPatch(pairs: readonly StoredPair[], { removed, added }: RangePatch): StoredPair[] {
  const positions = new Set(removed);
  const kept = pairs.filter((_, at) => !positions.has(at));
  return [...kept, ...readStoredPairs(added)].sort((one, other) => compare(one.key, other.key));
}

export function encodePairs(pairs: readonly StoredPair[]): Uint8Array {
  const writer = new ByteWriter(4_096);
  for (const pair of pairs) writeStoredPair(writer, pair);
  return writer.view();
}
