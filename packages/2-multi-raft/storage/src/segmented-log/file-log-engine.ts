import { ByteWriter, toHex } from '@flotilla/bytes/internal';
import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import type { Entry } from '@flotilla/raft-core';
import { systemRuntime } from '@flotilla/runtime/system';
import { type Durability, type FolderLock, SECTOR_BYTES } from '../files.js';
import { LogShape } from '../log/log-shape.js';
import type { LogBatch, LogEngine, LogEngineStats, LogScrubber, RecoveredGroup } from '../log-engine.js';
import { asStorageError, failed, full, invalid } from '../storage-errors.js';
import { BATCH_HEADER_BYTES, batchSectors, beginBatch, sealBatch } from './batch-frame.js';
import { type FileLogEngineOptions, segmentBytesOf } from './file-log-options.js';
import { groupWriteBytesMax } from './group-record.js';
import { eraseDeadRecords } from './log-erasure.js';
import { type ScrubbedEngine, scrubLog } from './log-scrub.js';
import { LogUpkeep } from './log-upkeep.js';
import { PendingWrite } from './pending-write.js';
import { readEntries } from './read-entries.js';
import { findLog, type FoundLog } from './recovery.js';
import { assembleLog, needsNextSegment, type OpenLog, restoreLog } from './open-log.js';
import { wholeSectors } from './sectors.js';
import { segmentsOf } from './segment-check.js';
import { SegmentFiles } from './segment-files.js';
import { LOG_ID_BYTES } from './segment-header.js';
import type { Segment } from './segment.js';

/** Upper limit for the size of a batch. */
const BATCH_BYTES_MAX = 1024 * 1024 * 1024;
/** Appends are merged into writes of up to this size. */
const MERGE_BYTES_MAX = 4 * 1024 * 1024;
/** Size of an empty batch. */
const CLOSING_BYTES = SECTOR_BYTES;

/**
 * The segmented log shared by all groups of a worker, over any Files. For layout and rules see
 * docs/internals/disk-format.md.
 *
 * One write is in flight at a time; appends made meanwhile are encoded into the next one. Segments are prepared in
 * advance, and compaction runs concurrently with appends.
 */
export class FileLogEngine implements LogEngine {
  readonly durability: Durability;
  readonly #options: FileLogEngineOptions;
  readonly #folder: string;
  readonly #segmentBytes: number;
  readonly #lock: FolderLock;
  readonly #shape = new LogShape();
  readonly #queue: PendingWrite[] = [];
  readonly #spareWrites: PendingWrite[] = [];
  #log: OpenLog | undefined;
  #upkeep: LogUpkeep | undefined;
  #lastSequence = 0;
  #failure: FlotillaError | undefined;
  #state: 'new' | 'recovering' | 'open' | 'closing' = 'new';
  #recovering: Promise<unknown> | undefined;
  #draining: Promise<void> | undefined;
  #closed: Promise<void> | undefined;
  #appends = 0;
  #bytesWritten = 0;
  #syncs = 0;

  private constructor(options: FileLogEngineOptions, segmentBytes: number, lock: FolderLock) {
    this.durability = options.files.durability;
    this.#options = options;
    this.#folder = options.folder;
    this.#segmentBytes = segmentBytes;
    this.#lock = lock;
  }

  /**
   * Creates and locks the folder. Nothing is read before `recover`.
   *
   * @throws StorageLocked, StorageFailed, InvalidArgument
   */
  static async open(options: FileLogEngineOptions): Promise<FileLogEngine> {
    const segmentBytes = segmentBytesOf(options);
    await options.files.makeFolder(options.folder);
    return new FileLogEngine(options, segmentBytes, await options.files.lock(options.folder));
  }

  /** The id that the log got when it was created: 32 hexadecimal digits; undefined before `recover`. */
  get logId(): string | undefined {
    return this.#log?.logId;
  }

  async recover(): Promise<readonly RecoveredGroup[]> {
    if (this.#state !== 'new') throw failed('recover', this.#folder, 'the log is already recovered, or closed');
    this.#state = 'recovering';
    const recovered = this.#recover();
    // The caller gets the error; `close` only waits. A kept result would hold all recovered entries in memory.
    this.#recovering = Promise.allSettled([recovered]).then(() => undefined);
    return await recovered;
  }

  async #recover(): Promise<readonly RecoveredGroup[]> {
    try {
      const found = await findLog(this.#options.files, this.#folder, this.#options.logId);
      const logId = await this.#openFound(found);
      if (this.#options.logId === undefined) await this.#options.onLogId?.(logId);
      this.#shape.reset(found.groups);
      if (this.#state === 'closing') return found.groups;
      this.#state = 'open';
      this.#upkeep?.start();
      return found.groups;
    } catch (error) {
      const failure = asStorageError('recover', this.#folder, error);
      this.#failure = failed('recover', this.#folder, failure);
      throw failure;
    }
  }

  append(batch: LogBatch): Promise<void> {
    if (this.#failure !== undefined || this.#state !== 'open') return Promise.reject(this.#refusal('append'));
    const reason = this.#shape.refusal(batch);
    if (reason !== undefined) return Promise.reject(invalid('batch', reason));
    let bytesMax = 0;
    for (let i = 0; i < batch.length; i++) {
      const write = batch[i];
      if (write !== undefined) bytesMax += groupWriteBytesMax(write);
    }
    if (bytesMax > BATCH_BYTES_MAX) {
      return Promise.reject(invalid('batch', `a batch must have less than ${BATCH_BYTES_MAX} bytes, got ${bytesMax}`));
    }
    this.#shape.take(batch);
    return new Promise<void>((resolve, reject) => {
      this.#writeFor(bytesMax).add(batch, bytesMax, { resolve, reject });
      this.#draining ??= this.#writeAtOnce() ?? this.#drain();
    });
  }

  async scrub(scrubber: LogScrubber): Promise<void> {
    await scrubLog(this.#forUpkeep(), scrubber);
  }

  async erase(): Promise<void> {
    await eraseDeadRecords(this.#forUpkeep());
  }

  async readEntries(group: number, first: number, last: number): Promise<readonly Entry[]> {
    return await readEntries(this.#forUpkeep(), { group, first, last });
  }

  #forUpkeep(): ScrubbedEngine {
    return {
      log: this.#usableLog(),
      folder: this.#folder,
      isWriting: () => this.#draining !== undefined,
      checkUsable: () => void this.#usableLog(),
      leaveActiveSegment: () => this.#leaveActiveSegment(),
      compact: async () => this.#upkeep?.compact(),
    };
  }

  watchDamage(listener: () => void): void {
    if (this.#log !== undefined) this.#log.compactor.onDamage = listener;
  }

  async #leaveActiveSegment(): Promise<void> {
    const isReady = await this.#upkeep?.provideNext();
    this.#usableLog();
    if (isReady !== true) throw full(this.#folder);
    // An empty append at the end of the queue, and so between two writes.
    const write = new PendingWrite();
    write.leavesSegment = true;
    this.#queue.push(write);
    await this.append([]);
  }

  #usableLog(): OpenLog {
    if (this.#log === undefined || this.#failure !== undefined || this.#state !== 'open') throw this.#refusal('scrub');
    return this.#log;
  }

  #refusal(operation: string): FlotillaError {
    return failed(operation, this.#folder, this.#failure ?? 'the log is not recovered yet, or closed');
  }

  stats(): LogEngineStats {
    const all = this.#log === undefined ? [] : segmentsOf(this.#log);
    const diskBytes = all.reduce((bytes, { capacityBytes }) => bytes + capacityBytes, 0);
    return {
      appends: this.#appends,
      bytesWritten: this.#bytesWritten,
      syncs: this.#syncs,
      segments: all.length,
      diskBytes,
    };
  }

  /** Resolves when no append is queued and no background work is running. For tests, and for inspecting the files. */
  async idle(): Promise<void> {
    while (this.#draining !== undefined || this.#upkeep?.isBusy === true) {
      await this.#draining;
      await this.#upkeep?.ended();
    }
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    this.#state = 'closing';
    await this.#recovering;
    await this.#draining;
    await this.#upkeep?.ended();
    try {
      await this.#log?.files.closeAll();
    } finally {
      await this.#lock.release();
    }
  }

  async #openFound(found: FoundLog): Promise<string> {
    const logId = found.logId ?? (this.#options.runtime ?? systemRuntime).randomBytes(LOG_ID_BYTES);
    const files = new SegmentFiles(this.#options.files, this.#folder, logId, found.nextName);
    const log = assembleLog(found, toHex(logId), files, {
      segmentBytes: this.#segmentBytes,
      hasFailed: () => this.#failure !== undefined,
      isClosing: () => this.#state === 'closing',
    });
    this.#log = log;
    this.#upkeep = new LogUpkeep(log, {
      segmentBytes: this.#segmentBytes,
      isUsable: () => this.#state === 'open' && this.#failure === undefined,
      fail: (operation, error) => this.#fail(operation, error),
    });
    this.#lastSequence = found.lastSequence;
    await restoreLog(this.#options.files, this.#folder, files, log.supply, found);
    if (log.chain.length === 0) {
      await log.supply.prepare(this.#segmentBytes);
      log.chain.push(...log.supply.ready.splice(0, 1));
    }
    return log.logId;
  }

  /** The write that the next append is added to. */
  #writeFor(bytesMax: number): PendingWrite {
    const tail = this.#queue.at(-1);
    const mergeMax = Math.min(MERGE_BYTES_MAX, this.#segmentBytes / 4);
    if (tail !== undefined && (tail.isEmpty || tail.writer.length + bytesMax <= mergeMax)) return tail;
    const write = this.#spareWrites.pop() ?? new PendingWrite();
    this.#queue.push(write);
    return write;
  }

  /** The usual case, without a chain of promises: the only write in the queue fits into the active segment. */
  #writeAtOnce(): Promise<void> | undefined {
    const [log, write] = [this.#log, this.#queue[0]];
    const segment = log?.chain.at(-1);
    if (log === undefined || segment === undefined || write === undefined) return undefined;
    if (write.isEmpty || write.leavesSegment) return undefined;
    const payloadBytes = write.writer.length - BATCH_HEADER_BYTES;
    const needed = batchSectors(payloadBytes) * SECTOR_BYTES + CLOSING_BYTES + headroomOf(this.#segmentBytes);
    if (segment.room < needed) return undefined;
    this.#queue.shift();
    const goOn = (): Promise<void> | undefined => {
      this.#recycle(write);
      return (this.#draining = this.#queue.length === 0 ? undefined : this.#drain());
    };
    return log.files.writeAtEnd(segment, sealBatch(write.writer, this.#lastSequence + 1)).then(
      () => {
        this.#written(log, write, segment, payloadBytes);
        return goOn();
      },
      (error: unknown) => {
        this.#notWritten(log, write, error);
        return goOn();
      },
    );
  }

  /** Writes the queue, one write at a time. Starts in a microtask, so that the appends of one turn are merged. */
  async #drain(): Promise<void> {
    await undefined;
    for (let write = this.#queue.shift(); write !== undefined; write = this.#queue.shift()) {
      if (this.#failure !== undefined) write.rejectAll(failed('append', this.#folder, this.#failure));
      else if (write.isEmpty && !write.leavesSegment) write.resolveAll();
      else await this.#write(write);
      this.#recycle(write);
    }
    this.#draining = undefined;
  }

  #recycle(write: PendingWrite): void {
    write.reset();
    this.#spareWrites.push(write);
  }

  async #write(write: PendingWrite): Promise<void> {
    const log = this.#log;
    if (log === undefined) return;
    const payloadBytes = write.writer.length - BATCH_HEADER_BYTES;
    const sectors = batchSectors(payloadBytes);
    let segment: Segment;
    try {
      if (write.leavesSegment && log.supply.ready.length > 0) await this.#nextSegment(log);
      if (write.isEmpty) return write.resolveAll();
      segment = await this.#segmentFor(log, sectors * SECTOR_BYTES, write.hasEntries);
      await log.files.writeAtEnd(segment, sealBatch(write.writer, this.#lastSequence + 1));
    } catch (error) {
      return this.#notWritten(log, write, error);
    }
    this.#written(log, write, segment, payloadBytes);
  }

  #notWritten(log: OpenLog, write: PendingWrite, error: unknown): void {
    if (isFlotillaError(error, 'StorageFull')) this.#rejectQueued(log, write, error);
    else this.#fail('append', error, write);
  }

  #written(log: OpenLog, write: PendingWrite, segment: Segment, payloadBytes: number): void {
    const sectors = batchSectors(payloadBytes);
    this.#lastSequence++;
    segment.end += sectors * SECTOR_BYTES;
    segment.lastSequence = this.#lastSequence;
    this.#appends += write.appends;
    this.#bytesWritten += sectors * SECTOR_BYTES;
    this.#syncs++;
    const hasObsoletedData = write.index(log.index, this.#lastSequence, segment, payloadBytes, sectors);
    write.resolveAll();
    if (hasObsoletedData || needsNextSegment(log)) this.#upkeep?.start();
  }

  /**
   * The segment for the next batch. It has enough space for the batch and for the mark that closes the segment.
   *
   * @throws StorageFull
   */
  async #segmentFor(log: OpenLog, bytes: number, hasEntries: boolean): Promise<Segment> {
    const { chain, supply } = log;
    for (;;) {
      if (this.#failure !== undefined) throw this.#failure;
      const active = chain.at(-1);
      if (active === undefined) throw failed('append', this.#folder, 'the log has no active segment');
      const headroom = hasEntries && supply.ready.length === 0 ? headroomOf(this.#segmentBytes) : 0;
      const needed = bytes + CLOSING_BYTES;
      if (active.room >= needed + headroom) return active;
      if (active.room < needed && supply.ready.some((segment) => segment.room >= needed)) {
        await this.#nextSegment(log);
        continue;
      }
      // If the batch fits and only the headroom is missing, any next segment will do. A second one of the batch's size
      // would stop a log whose disk has room for the batch.
      const wanted = active.room < needed ? SECTOR_BYTES + wholeSectors(needed) : 0;
      await this.#upkeep?.prepareOrCompact(Math.max(this.#segmentBytes, wanted));
    }
  }

  /** Continues the log in the first segment that is ready. */
  async #nextSegment(log: OpenLog): Promise<void> {
    const active = log.chain.at(-1);
    if (active !== undefined) await this.#closeSegment(log, active);
    const next = log.supply.ready.shift();
    if (next === undefined) return;
    next.lastSequence = this.#lastSequence;
    log.chain.push(next);
    this.#upkeep?.start();
  }

  /**
   * Ends a segment with an empty batch: the log continues in the next segment, which exists already and is required
   * from now on.
   */
  async #closeSegment(log: OpenLog, segment: Segment): Promise<void> {
    if (segment.room < CLOSING_BYTES) return;
    const writer = new ByteWriter(CLOSING_BYTES);
    beginBatch(writer);
    await log.files.writeAtEnd(segment, sealBatch(writer, this.#lastSequence + 1));
    this.#lastSequence++;
    segment.end += CLOSING_BYTES;
    segment.lastSequence = this.#lastSequence;
  }

  /** The disk is full: rejects this append and the queued ones, which may depend on it. */
  #rejectQueued(log: OpenLog, write: PendingWrite, cause: unknown): void {
    write.rejectAll(full(this.#folder, cause));
    for (const queued of this.#queue.splice(0)) queued.rejectAll(full(this.#folder, cause));
    this.#shape.resetTo(log.index.ranges());
    this.#upkeep?.start();
  }

  /** A write or sync failed: nothing after it can be considered durable. */
  #fail(operation: string, error: unknown, write?: PendingWrite): void {
    this.#failure ??= asStorageError(operation, this.#folder, error);
    write?.rejectAll(failed(operation, this.#folder, this.#failure));
  }
}

/**
 * The end of a segment is reserved for batches without entries while no other segment is ready: votes, and marks that
 * free space.
 */
function headroomOf(segmentBytes: number): number {
  return Math.min(segmentBytes / 4, Math.max(segmentBytes / 16, 16 * SECTOR_BYTES));
}
