import { ByteReader, fromHex, MalformedBytes } from '@flotilla/bytes/internal';
import { type Files, readAhead, SECTOR_BYTES } from '../files.js';
import type { RecoveredGroup } from '../log-engine.js';
import { corrupt } from '../storage-errors.js';
import type { BatchHeader } from './batch-frame.js';
import { decodeGroupRuns } from './group-record.js';
import { LogIndex, shareOf } from './log-index.js';
import { type BatchVisitor, readBatches, scanLogSegment } from './log-scan.js';
import { Replay } from './replay.js';
import { isZero } from './sectors.js';
import { SegmentFiles } from './segment-files.js';
import { decodeSegmentHeader } from './segment-header.js';
import { SegmentReader } from './segment-reader.js';
import { Segment } from './segment.js';

/** The log that recovery found in a folder. Everything has been checked and nothing changed. */
export interface FoundLog {
  /** Undefined if the log was never completely created. */
  readonly logId: Uint8Array | undefined;
  /** One above the highest number in a segment's name. */
  readonly nextName: number;
  /** The live segments in log order. */
  readonly chain: readonly Segment[];
  /** Unused segments: free ones, and those replaced by a finished compaction. */
  readonly spare: readonly Segment[];
  /** Names of files whose creation was interrupted. They never had any content. */
  readonly incomplete: readonly string[];
  /** Position in `chain` of the segment for the next batch. */
  readonly activeAt: number;
  readonly lastSequence: number;
  /** The last batch, if any. It may have been in flight when the process died. */
  readonly lastBatch: { readonly segment: Segment; readonly position: number } | undefined;
  /** End of the torn batch in the active segment. */
  readonly tornTo: number | undefined;
  readonly groups: readonly RecoveredGroup[];
  readonly index: LogIndex;
}

/**
 * Reads and checks a log.
 *
 * @param expectedId The required id of the log as hexadecimal text; undefined: any id, or no log.
 * @throws StorageCorrupt, IncompatibleVersion, StorageFailed
 */
export async function findLog(files: Files, folder: string, expectedId: string | undefined): Promise<FoundLog> {
  const segments: Segment[] = [];
  try {
    return await findIn(files, folder, expectedId, segments);
  } catch (error) {
    await Promise.allSettled(segments.map((segment) => segment.handle.close()));
    throw error;
  }
}

async function findIn(
  files: Files,
  folder: string,
  expectedId: string | undefined,
  segments: Segment[],
): Promise<FoundLog> {
  const { incomplete, nextName, logId } = await openSegments(files, folder, segments);
  if (expectedId !== undefined && logId !== expectedId) {
    throw corrupt(folder, 0, `expected the log ${expectedId}, got ${logId === undefined ? 'none' : logId}`);
  }
  const { chain, spare } = orderSegments(segments);
  const content = await readChain(chain, folder);
  return { ...content, logId: logId === undefined ? undefined : fromHex(logId), nextName, chain, spare, incomplete };
}

/** Opens every segment and reads its header. */
async function openSegments(
  files: Files,
  folder: string,
  segments: Segment[],
): Promise<{ incomplete: string[]; nextName: number; logId: string | undefined }> {
  const incomplete: string[] = [];
  let nextName = 1;
  let logId: string | undefined;
  for (const name of await files.list(folder)) {
    const number = SegmentFiles.numberOf(name);
    if (number === undefined) continue;
    nextName = Math.max(nextName, number + 1);
    const path = `${folder}/${name}`;
    const segment = await openSegment(files, path, incomplete);
    if (segment === undefined) continue;
    segments.push(segment.segment);
    const { label } = segment;
    if (logId !== undefined && label.logId !== logId) {
      throw corrupt(path, 0, `this segment belongs to the log ${label.logId}, the previous ones to ${logId}`);
    }
    logId = label.logId;
  }
  return { incomplete, nextName, logId };
}

/** Opens one segment, or notes that its creation was interrupted. */
async function openSegment(
  files: Files,
  path: string,
  incomplete: string[],
): Promise<{ segment: Segment; label: ReturnType<typeof decodeSegmentHeader> } | undefined> {
  const handle = await files.open(path, { dataSync: true });
  try {
    const size = await handle.size();
    const sector = new Uint8Array(SECTOR_BYTES);
    await handle.readAt(0, sector);
    if (isZero(sector)) {
      await checkAllZeros(new SegmentReader(handle, size), size);
      await handle.close();
      incomplete.push(path);
      return undefined;
    }
    const label = decodeSegmentHeader(sector, path);
    if (label.header.state !== 'free' && size < label.capacityBytes) {
      throw corrupt(path, size, `expected a size of ${label.capacityBytes} bytes`);
    }
    const segment = new Segment(path, handle, label.capacityBytes);
    segment.header = label.header;
    segment.isAllocated = size >= label.capacityBytes;
    return { segment, label };
  } catch (error) {
    await handle.close();
    throw error;
  }
}

/** A file without a header must contain only zeros. */
async function checkAllZeros(reader: SegmentReader, size: number): Promise<void> {
  for (let at = 0; at < size; at += SECTOR_BYTES) {
    const length = Math.min(SECTOR_BYTES, size - at);
    const sector = reader.peek(at, length) ?? (await reader.fill(at, length));
    if (!isZero(sector)) throw corrupt(reader.path, 0, 'the file has content but no header');
  }
}

/** Separates the free and replaced segments. The others must cover all numbers from 1, each once. */
function orderSegments(segments: readonly Segment[]): { chain: Segment[]; spare: Segment[] } {
  const spare: Segment[] = [];
  const live: Segment[] = [];
  for (const segment of segments) {
    const replaced = segments.some((other) => replaces(other, segment));
    (segment.header.state === 'free' || replaced ? spare : live).push(segment);
  }
  live.sort((a, b) => a.first - b.first);
  let next = 1;
  for (const segment of live) {
    if (segment.first !== next) {
      throw corrupt(
        segment.path,
        0,
        segment.first > next ? `segment ${next} is missing` : `two files are segment ${segment.first}`,
      );
    }
    next = segment.last + 1;
  }
  const tail = live.at(-1);
  if (tail !== undefined && tail.header.state !== 'log') {
    throw corrupt(tail.path, 0, `segment ${next} is missing; it was in use when this one was written`);
  }
  return { chain: live, spare };
}

/** Whether a finished compaction replaced `segment` by `by`. */
function replaces(by: Segment, segment: Segment): boolean {
  if (by === segment || by.header.state !== 'compacted' || segment.header.state === 'free') return false;
  if (by.first > segment.first || by.last < segment.last) return false;
  return segment.header.state === 'log' || segment.header.generation < by.header.generation;
}

/** Reads all batches of the chain. */
async function readChain(
  chain: readonly Segment[],
  folder: string,
): Promise<Pick<FoundLog, 'activeAt' | 'lastSequence' | 'lastBatch' | 'tornTo' | 'groups' | 'index'>> {
  const index = new LogIndex();
  const replay = new Replay();
  let lastBatch: FoundLog['lastBatch'];
  let lastSequence = 0;
  let activeAt = 0;
  let tornTo: number | undefined;
  let repairedAt: number | undefined;
  const readers = readAhead({ count: chain.length, ahead: 2 }, (at) => readerAt(chain, at));
  for await (const { at, segment, reader, isLoaded } of readers) {
    replay.settle();
    const visit: BatchVisitor = (header, payload, position) => {
      lastBatch = { segment, position };
      replayBatch(segment, header, isLoaded ? payload : payload.slice(), position, index, replay);
    };
    if (segment.header.state === 'compacted') {
      segment.end = SECTOR_BYTES + segment.header.contentBytes;
      lastSequence = await readCompacted(segment.header, reader, visit);
      segment.lastSequence = lastSequence;
      continue;
    }
    const scan = await scanLogSegment(reader, segment.capacityBytes, lastSequence, visit);
    segment.end = scan.end;
    if ((scan.batches > 0 || scan.tornTo !== undefined) && tornTo !== undefined) {
      const torn = chain[activeAt];
      throw corrupt(torn?.path ?? folder, torn?.end ?? 0, 'the log continues after a torn batch');
    }
    if ((scan.batches > 0 || scan.tornTo !== undefined) && repairedAt !== undefined) {
      throw corrupt(chain[activeAt]?.path ?? folder, repairedAt, `checksum mismatch in batch ${lastSequence}`);
    }
    if (scan.batches > 0 || scan.tornTo !== undefined || chain[activeAt]?.header.state !== 'log') activeAt = at;
    lastSequence = segment.lastSequence = scan.lastSequence;
    if (scan.isClosed && at === chain.length - 1) {
      throw corrupt(segment.path, segment.end, `segment ${segment.last + 1}, in which the log continues, is missing`);
    }
    tornTo ??= scan.tornTo;
    repairedAt ??= scan.repairedAt;
  }
  replay.settle();
  const end = replay.finish();
  if ('refused' in end) throw corrupt(folder, 0, end.refused);
  return { activeAt, lastSequence, lastBatch, tornTo, groups: end.groups, index };
}

/**
 * A full segment is loaded into an array of its own, which its entries may keep. The last two can be almost empty, so
 * they are read through a reused window.
 */
async function readerAt(
  chain: readonly Segment[],
  at: number,
): Promise<{ at: number; segment: Segment; reader: SegmentReader; isLoaded: boolean }> {
  const segment = chain[at] as Segment;
  const reader = new SegmentReader(segment.handle, segment.capacityBytes);
  const isLoaded = at < chain.length - 2;
  if (isLoaded) await reader.fill(0, segment.capacityBytes);
  return { at, segment, reader, isLoaded };
}

/** Reads the batches of a compacted segment, and resolves to the sequence at its end. @throws StorageCorrupt */
export async function readCompacted(
  header: Extract<Segment['header'], { state: 'compacted' }>,
  reader: SegmentReader,
  visit: BatchVisitor,
): Promise<number> {
  const scan = await readBatches(reader, SECTOR_BYTES + header.contentBytes, (...batch) => {
    visit(...batch);
    return true;
  });
  if (scan.batches !== header.batches || scan.lastSequence > header.lastSequence) {
    throw corrupt(reader.path, 0, `expected ${header.batches} batches, got ${scan.batches}`);
  }
  if (header.headersChecksum !== 0 && scan.headersChecksum !== header.headersChecksum) {
    throw corrupt(reader.path, SECTOR_BYTES, 'the batches differ from those that were written');
  }
  return header.lastSequence;
}

function replayBatch(
  segment: Segment,
  header: BatchHeader,
  payload: Uint8Array,
  position: number,
  index: LogIndex,
  replay: Replay,
): void {
  decodeBatch(payload, segment.path, position, decodeGroupRuns, (write, recordBytes) => {
    index.apply(write, header.sequence, segment, shareOf(recordBytes, header.payloadBytes, header.sectors));
    replay.apply(write);
  });
}

/**
 * Reads the records of a batch.
 *
 * @throws StorageCorrupt
 */
export function decodeBatch<Write>(
  payload: Uint8Array,
  path: string,
  position: number,
  decode: (reader: ByteReader, payload: Uint8Array) => Write,
  visit: (write: Write, recordBytes: number) => void,
): void {
  const reader = new ByteReader(payload);
  try {
    while (reader.remaining > 0) {
      const start = reader.offset;
      const write = decode(reader, payload);
      visit(write, reader.offset - start);
    }
  } catch (error) {
    if (error instanceof MalformedBytes)
      throw corrupt(path, position, `malformed record in the batch: ${error.message}`, error);
    throw error;
  }
}
