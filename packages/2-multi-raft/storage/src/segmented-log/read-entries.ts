import { isFlotillaError } from '@flotilla/errors';
import type { Entry } from '@flotilla/raft-core';
import { SECTOR_BYTES } from '../files.js';
import { corrupt } from '../storage-errors.js';
import { isBatchWhole, payloadOf, readBatchHeader } from './batch-frame.js';
import { decodeGroupWrite } from './group-record.js';
import type { ScrubbedEngine } from './log-scrub.js';
import { decodeBatch } from './recovery.js';
import { SegmentReader } from './segment-reader.js';
import type { Segment } from './segment.js';

/** The entries of a group from `first` up to and including `last`. */
interface WantedEntries {
  readonly group: number;
  readonly first: number;
  readonly last: number;
}

/** See `LogEngine.readEntries`. */
export async function readEntries(engine: ScrubbedEngine, { group, first, last }: WantedEntries): Promise<Entry[]> {
  const { index, chain } = engine.log;
  const entries: Entry[] = [];
  for (let next = first; next <= last; next = first + entries.length) {
    const places = index.groups.get(group);
    const extent = places?.extents.find((each) => each.first <= next && next <= each.last);
    if (places === undefined || extent === undefined)
      throw corrupt(engine.folder, 0, `the log of group ${group} lacks entry ${next}`);
    const { segment } = extent;
    const { header } = segment;
    // A compaction may free the segment during the read. The entries are then in another one.
    const isCurrent = (): boolean => segment.header === header && chain.includes(segment);
    try {
      const wanted = { group, first: next, last: Math.min(last, extent.last) };
      const found = await readFrom(segment, wanted, places.replacedSequence);
      if (isCurrent()) for (const entry of found) entries.push(entry);
    } catch (error) {
      if (isCurrent() || !isFlotillaError(error)) throw error;
    }
    engine.checkUsable();
  }
  return entries;
}

/** Passes over damaged batches, since they may have only the records of other groups. */
async function readFrom(segment: Segment, wanted: WantedEntries, replacedSequence: number): Promise<Entry[]> {
  const { path, end } = segment;
  const { group, first, last } = wanted;
  const reader = new SegmentReader(segment.handle, end);
  const read = async (at: number, length: number): Promise<Uint8Array> =>
    reader.peek(at, length) ?? reader.fill(at, length);
  const found: Entry[] = [];
  const take = (entry: Entry): void => {
    // An entry replaces all from its index on.
    found.length = Math.max(0, Math.min(found.length, entry.index - first));
    if (entry.index === first + found.length && entry.index <= last) found.push({ ...entry, data: entry.data.slice() });
  };
  let [sequence, damagedAt] = [0, 0];
  for (let at = SECTOR_BYTES; at < end;) {
    const header = readBatchHeader(await read(at, SECTOR_BYTES));
    const bytes = await read(at, (header?.sectors ?? 1) * SECTOR_BYTES);
    if (header !== undefined && header.sequence > sequence && isBatchWhole(header, bytes)) {
      ({ sequence } = header);
      decodeBatch(payloadOf(header, bytes), path, at, decodeGroupWrite, (write) => {
        if (write.group === group) write.entries?.forEach(take);
      });
    } else {
      damagedAt = at;
      // The damaged batch may be one that has replaced the entries which were found so far.
      if (sequence < replacedSequence) found.length = 0;
    }
    at += bytes.length;
  }
  if (first + found.length <= last)
    throw corrupt(path, damagedAt, `entry ${first + found.length} of group ${group} cannot be read`);
  return found;
}
