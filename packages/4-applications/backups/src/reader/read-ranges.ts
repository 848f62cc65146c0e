import { decode } from '@flotilla/bytes/internal';
import { invariant } from '@flotilla/errors';
import { readStoredPairs } from '@flotilla/protocol/internal';
import { BUNDLE, type BundleEntry, bundlePrefix } from '../format/entries.js';
import { applyPatch, encodePairs, PATCHES, type RangePatch } from '../format/range-patch.js';
import type { StoredRange } from '../store/stored-ranges.js';
import { type ChunkSource, readChunks, type WantedChunk } from './read-chunks.js';

/**
 * Yields the pairs of each range, with its patches applied. It reads a bundle once, and keeps it until its last use.
 *
 * @param ranges Of one group
 * @throws {FlotillaError} StorageCorrupt
 */
export async function* readRanges(
  source: ChunkSource,
  ranges: readonly StoredRange[],
): AsyncGenerator<Uint8Array, void, undefined> {
  const lastUsers = new Map<number, StoredRange>();
  const wanted: WantedChunk[] = [];
  for (const range of ranges) {
    wanted.push(range.base);
    for (const number of range.bundles) {
      if (!lastUsers.has(number))
        wanted.push(source.entries.get(bundlePrefix(range.group) + number, BUNDLE) as BundleEntry);
      lastUsers.set(number, range);
    }
  }
  const chunks = readChunks(source, wanted);
  const nextChunk = async (): Promise<Uint8Array> => (await chunks.next()).value as Uint8Array;
  const bundles = new Map<number, ReadonlyMap<string, RangePatch>>();
  for (const range of ranges) {
    const base = await nextChunk();
    let pairs = range.bundles.length === 0 ? undefined : [...readStoredPairs(base)];
    for (const number of range.bundles) {
      const bundle = bundles.get(number) ?? decode(PATCHES, await nextChunk());
      if (lastUsers.get(number) === range) bundles.delete(number);
      else bundles.set(number, bundle);
      const patch = bundle.get(range.first);
      invariant(pairs !== undefined && patch !== undefined, 'a bundle has a patch for each range that names it');
      pairs = applyPatch(pairs, patch);
    }
    yield pairs === undefined ? base : encodePairs(pairs);
  }
}
