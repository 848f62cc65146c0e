// A range has one entry in the index for its chunk, and another while it has patches. So a patch uploads no hash again.
import { PATCHED, type PatchedEntry, patchedPrefix, RANGE, type RangeEntry, rangePrefix } from '../format/entries.js';
import type { IndexEntries } from './index-entries.js';

export interface StoredRange extends PatchedEntry {
  readonly group: number;
  /** Its first stored key, as a one-byte string. */
  readonly first: string;
  /** The range as it was last stored whole. */
  readonly base: RangeEntry;
}

export function getRange(entries: IndexEntries, group: number, first: string): StoredRange | undefined {
  const base = entries.get(rangePrefix(group) + first, RANGE);
  return base && { ...wholeRange(group, first, base), ...entries.get(patchedPrefix(group) + first, PATCHED) };
}

export function wholeRange(group: number, first: string, base: RangeEntry): StoredRange {
  return { group, first, base, fingerprint: base.fingerprint, size: base.size, bundles: [], patchBytes: 0 };
}

export function setRange(entries: IndexEntries, range: StoredRange): void {
  const { group, first, base, fingerprint, bundles } = range;
  if (bundles.length > 0) return entries.set(patchedPrefix(group) + first, PATCHED, range);
  entries.set(rangePrefix(group) + first, RANGE, { ...base, fingerprint });
  entries.delete(patchedPrefix(group) + first);
}

export function deleteRange(entries: IndexEntries, group: number, first: string): void {
  entries.delete(rangePrefix(group) + first);
  entries.delete(patchedPrefix(group) + first);
}
