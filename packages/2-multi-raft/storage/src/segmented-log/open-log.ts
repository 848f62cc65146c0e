import type { Files } from '../files.js';
import { readBatchHeader, retag } from './batch-frame.js';
import { LogCompactor } from './log-compactor.js';
import type { LogIndex } from './log-index.js';
import type { FoundLog } from './recovery.js';
import { SegmentReader } from './segment-reader.js';
import type { SegmentFiles } from './segment-files.js';
import { SegmentSupply } from './segment-supply.js';
import type { Segment } from './segment.js';

/** The next segment is prepared once 1/4 of the active one is used. */
const PREPARE_PART = 4;

/** The state of a recovered log. */
export interface OpenLog {
  readonly logId: string;
  readonly index: LogIndex;
  readonly files: SegmentFiles;
  readonly supply: SegmentSupply;
  readonly compactor: LogCompactor;
  /** The live segments in order. The last one is active. */
  readonly chain: Segment[];
}

/** Builds the parts of a log from what recovery found. Writes nothing: call `restoreLog` next. */
export function assembleLog(
  found: FoundLog,
  logId: string,
  files: SegmentFiles,
  engine: { readonly segmentBytes: number; readonly hasFailed: () => boolean; readonly isClosing: () => boolean },
): OpenLog {
  const { segmentBytes, hasFailed, isClosing } = engine;
  const { index, activeAt } = found;
  files.adopt([...found.chain, ...found.spare]);
  const supply = new SegmentSupply(files, segmentBytes, (found.chain.at(-1)?.last ?? 0) + 1, hasFailed);
  const chain = found.chain.slice(0, activeAt + 1);
  const cancelled = (): boolean => isClosing() || hasFailed();
  const compactor = new LogCompactor({ files, supply, index, chain, segmentBytes, cancelled });
  for (const segment of chain) segment.baselineLiveBytes = segment.liveBytes;
  supply.ready.push(...found.chain.slice(activeAt + 1));
  return { logId, index, files, supply, compactor, chain };
}

export function needsNextSegment({ chain, supply }: OpenLog): boolean {
  const active = chain.at(-1);
  if (active === undefined || supply.ready.length > 0 || supply.isFull) return false;
  return active.end * PREPARE_PART >= active.capacityBytes;
}

const PIECE_BYTES = 256 * 1024;

/**
 * Makes everything durable that recovery relies on. A process that died may have left data in the kernel's cache that
 * never reached the disk: the batch in flight, a header or a file name. Reading it back proves nothing, and neither
 * does a sync after an earlier sync failed. It is therefore written again, in place. Then the torn batch, if any, is
 * overwritten with zeros, and spare segments are cleaned up.
 *
 * Everything here can be interrupted and repeated.
 */
export async function restoreLog(
  files: Files,
  folder: string,
  segmentFiles: SegmentFiles,
  supply: SegmentSupply,
  found: FoundLog,
): Promise<void> {
  await files.syncFolder(folder);
  for (const segment of found.chain) await segmentFiles.label(segment, segment.header);
  await rewriteLastBatch(found);
  await zeroTorn(found);
  for (const segment of found.spare) await supply.release(segment);
  for (const path of found.incomplete) await files.remove(path);
  if (found.incomplete.length > 0) await files.syncFolder(folder);
}

async function rewriteLastBatch({ lastBatch }: FoundLog): Promise<void> {
  if (lastBatch === undefined || lastBatch.segment.header.state !== 'log') return;
  const { segment, position } = lastBatch;
  const reader = new SegmentReader(segment.handle, segment.end);
  const bytes = await reader.fill(position, segment.end - position);
  const header = readBatchHeader(bytes);
  if (header !== undefined) retag(header, bytes);
  await segment.handle.writeAt(position, bytes);
}

async function zeroTorn({ chain, activeAt, tornTo }: FoundLog): Promise<void> {
  const active = chain[activeAt];
  if (active === undefined || tornTo === undefined) return;
  const zeros = new Uint8Array(Math.min(PIECE_BYTES, tornTo - active.end));
  for (let at = active.end; at < tornTo; at += zeros.length) {
    await active.handle.writeAt(at, zeros.subarray(0, Math.min(zeros.length, tornTo - at)));
  }
}
