import { ByteWriter } from '@flotilla/bytes';
import type { Entry } from '@flotilla/raft-core';
import { SECTOR_BYTES } from '../files.js';
import type { GroupWrite } from '../log-engine.js';
import { beginBatch, headersChecksum, sealBatch } from './batch-frame.js';
import { decodeGroupWrite, encodeGroupWrite } from './group-record.js';
import type { GroupIndex, LogIndex } from './log-index.js';
import { readBatches } from './log-scan.js';
import { decodeBatch } from './recovery.js';
import { SegmentReader } from './segment-reader.js';
import type { Segment } from './segment.js';

const PIECE_BYTES = 256 * 1024;
/**
 * The youngest sealed segment waits while more of it is live. The next snapshots will cut its entries, and a segment
 * without live records need not even be read.
 */
const YOUNGEST_LIVE_SHARE = 1 / 16;

/** Segments from the beginning of the log that one compacted segment will replace. */
export interface CompactionPlan {
  readonly sources: readonly Segment[];
  /** Estimated size of the data to keep, in bytes. */
  readonly liveBytes: number;
}

/**
 * Chooses how many segments from the beginning of the log to compact, for the best ratio of freed space to rewritten
 * data. At least one segment's worth of space must be freed, and at least as much as is rewritten. Compaction always
 * starts at the beginning of the log: there are no older records whose deletion a record there must preserve, so
 * everything that is not live can go.
 *
 * @param sealed The segments before the active one, in order.
 * @param isDiskFull Then any gain is worth a compaction.
 */
export function planCompaction(
  sealed: readonly Segment[],
  segmentBytes: number,
  isDiskFull: boolean,
): CompactionPlan | undefined {
  let best: CompactionPlan | undefined;
  let bestValue = Number.NEGATIVE_INFINITY;
  let held = 0;
  let live = 0;
  for (let count = 1; count <= sealed.length; count++) {
    const last = sealed[count - 1];
    if (last === undefined) break;
    held += last.capacityBytes;
    live += last.liveBytes;
    if (count === 1 && last.header.state === 'compacted' && 2 * live > last.baselineLiveBytes) continue;
    if (count === sealed.length && !isDiskFull && last.liveBytes > YOUNGEST_LIVE_SHARE * segmentBytes) continue;
    const gain = held - Math.max(segmentBytes, live + SECTOR_BYTES);
    if (gain < (isDiskFull ? 1 : segmentBytes) || (!isDiskFull && live > gain)) continue;
    // Rewritten data counts twice, since much of the data in younger segments will soon be dead anyway.
    if (gain - 2 * live > bestValue) {
      bestValue = gain - 2 * live;
      best = { sources: sealed.slice(0, count), liveBytes: live };
    }
  }
  return best;
}

/** Statistics of the data that was, or would have been, written to the target. */
export interface CompactedContent {
  readonly contentBytes: number;
  readonly batches: number;
  readonly headersChecksum: number;
}

/**
 * Copies the live data of the sources into the free segment `target`; batches keep their sequences. The target remains
 * free until its header is written. If it is too small, the rest is only counted, to find the required size. Resolves
 * to undefined if `cancelled` returned true.
 *
 * @throws StorageCorrupt, StorageFailed, StorageFull
 */
export async function copyLive(
  sources: readonly Segment[],
  target: Segment,
  index: LogIndex,
  cancelled: () => boolean,
): Promise<CompactedContent | undefined> {
  const output = new CompactionOutput(target);
  for (const source of sources) {
    // It may be damaged.
    if (index.groupsIn(source).length === 0) continue;
    const reader = new SegmentReader(source.handle, source.end);
    await readBatches(reader, source.end, (header, payload, position) => {
      decodeBatch(payload, source.path, position, decodeGroupWrite, (write) => {
        const kept = liveOf(write, header.sequence, source, index);
        if (kept !== undefined) output.add(kept);
      });
      output.endBatch(header.sequence);
      if (!output.isPieceFull) return true;
      return cancelled() ? false : output.flush();
    });
    if (cancelled()) return undefined;
  }
  await output.flush();
  return output.content;
}

/**
 * The live part of a record; undefined if there is none.
 *
 * Entries are live if they are in the live range of their segment. A record may therefore keep entries that a later
 * record of the same segment replaced. That later record is kept too and replaces them again.
 */
function liveOf(write: GroupWrite, sequence: number, source: Segment, index: LogIndex): GroupWrite | undefined {
  const group = index.groups.get(write.group);
  if (group === undefined) return undefined;
  const mark = write.snapshotMark !== undefined && sequence === group.markSequence ? write.snapshotMark : undefined;
  const hardState = write.hardState !== undefined && sequence === group.hardStateSequence ? write.hardState : undefined;
  const entries = write.entries === undefined ? [] : liveEntries(write.entries, group, source);
  if (mark === undefined && hardState === undefined && entries.length === 0) return undefined;
  return { group: write.group, snapshotMark: mark, hardState, entries };
}

function liveEntries(entries: readonly Entry[], group: GroupIndex, source: Segment): readonly Entry[] {
  const extent = group.extentIn(source);
  const first = entries[0]?.index;
  if (extent === undefined || first === undefined) return [];
  return entries.slice(Math.max(0, extent.first - first), Math.max(0, extent.last - first + 1));
}

/** Collects batches and writes them in large pieces. */
class CompactionOutput {
  readonly content = { contentBytes: 0, batches: 0, headersChecksum: 0 };
  readonly #target: Segment;
  readonly #batch = new ByteWriter(4096);
  readonly #piece = new ByteWriter(4096);

  constructor(target: Segment) {
    this.#target = target;
  }

  get isPieceFull(): boolean {
    return this.#piece.length >= PIECE_BYTES;
  }

  add(write: GroupWrite): void {
    if (this.#batch.length === 0) beginBatch(this.#batch);
    encodeGroupWrite(this.#batch, write);
  }

  endBatch(sequence: number): void {
    if (this.#batch.length === 0) return;
    const sealed = sealBatch(this.#batch, sequence);
    this.content.headersChecksum = headersChecksum(sealed, this.content.headersChecksum);
    this.#piece.raw(sealed);
    this.#batch.reset();
    this.content.batches++;
  }

  /** Writes the collected piece, or only counts it once the target is full. Resolves to true: continue. */
  async flush(): Promise<true> {
    const piece = this.#piece.view();
    const at = SECTOR_BYTES + this.content.contentBytes;
    this.content.contentBytes += piece.length;
    if (piece.length > 0 && SECTOR_BYTES + this.content.contentBytes <= this.#target.capacityBytes) {
      await this.#target.handle.writeAt(at, piece);
    }
    this.#piece.reset();
    return true;
  }
}
