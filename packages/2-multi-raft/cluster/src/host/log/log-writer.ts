import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import type { Runtime, Timer } from '@flotilla/runtime';
import type { LogBatch, LogEngine } from '@flotilla/storage';
import { RecentDurations } from '../async/recent-durations.js';
import { asError } from '../errors.js';
import type { AppendBatch, AppendQueue } from './append-queue.js';

/** Options for a `LogWriter`. */
export interface LogWriterParts {
  readonly log: LogEngine;
  readonly appends: AppendQueue;
  readonly runtime: Runtime;
  readonly metrics: { logAppends: number; readonly logWrites: { add(seconds: number): void } };
  /** A batch is durable. */
  batchDurable(batch: AppendBatch): void;
  /** The node has become silent. */
  silenced(why: 'storage_stalled' | 'storage_full'): void;
  /** The disk is full (`error`), or has room again (undefined). */
  room(error: FlotillaError | undefined): void;
  /** The log failed: nothing more will be written. */
  failed(error: FlotillaError): void;
}

/** A write that takes longer counts as hung (ms). */
const STALL_MS = 5_000;
/** Time between attempts to write to a full disk (ms). */
const ROOM_RETRY_MS = 500;

/**
 * Writes the batches of the append queue, one at a time, without blocking the loop.
 *
 * If the disk is full, the log writes nothing of a batch (see `LogEngine`). The same batch is retried until it is
 * durable, and later writes queue behind it. To the groups it is a slow write.
 *
 * A node whose disk hangs or is full goes silent. Otherwise it would keep leading by heartbeats without acknowledging
 * anything. Its peers elect another leader, and it steps down because it lacks a quorum. The next successful write ends
 * the silence.
 */
export class LogWriter {
  /** How long the latest writes took. */
  readonly durations: RecentDurations = new RecentDurations();
  readonly #parts: LogWriterParts;
  #writing: Promise<void> | undefined;
  #lastWrite: Promise<void> | undefined;
  #since = 0;
  #ended = false;
  #hasFailed = false;
  /** The batch that the disk has no room for. */
  #awaitingRoom: AppendBatch | undefined;
  #retry: Timer | undefined;
  #noRoom: FlotillaError | undefined;
  #silent = false;

  constructor(parts: LogWriterParts) {
    this.#parts = parts;
  }

  /** The write in flight; never rejects. */
  get writing(): Promise<void> | undefined {
    return this.#lastWrite ?? this.#writing;
  }

  get isSilent(): boolean {
    return this.#silent;
  }

  /** The error for requests that need disk space; undefined while there is room. */
  get noRoom(): FlotillaError | undefined {
    return this.#noRoom;
  }

  /** Checks whether the disk hangs. Called at each tick. */
  checkStall(): void {
    const isHung = this.#writing !== undefined && this.#parts.runtime.now() - this.#since > STALL_MS;
    const stalls = isHung || this.#awaitingRoom !== undefined;
    if (stalls && !this.#silent) this.#parts.silenced('storage_stalled');
    this.#silent = stalls;
  }

  /** Starts to write the queued appends, unless a write is in flight. */
  start(): void {
    const { appends } = this.#parts;
    if (this.#ended || this.#writing !== undefined || this.#awaitingRoom !== undefined || !appends.hasPending) return;
    const batch = appends.take();
    if (batch.writes.length === 0) {
      this.#batchDurable(batch);
      return;
    }
    this.#parts.metrics.logAppends++;
    this.#write(batch);
  }

  #write(batch: AppendBatch): void {
    const { log, runtime } = this.#parts;
    this.#since = runtime.now();
    this.#writing = log.append(batch.writes).then(
      () => {
        this.#writing = undefined;
        this.#awaitingRoom = undefined;
        const nowMs = runtime.now();
        this.#parts.metrics.logWrites.add((nowMs - this.#since) / 1_000);
        this.durations.add(nowMs - this.#since, nowMs);
        this.#batchDurable(batch);
        // The disk does not wait for the next turn.
        this.start();
      },
      (error: unknown) => {
        this.#writing = undefined;
        if (isFlotillaError(error, 'StorageFull') && !this.#ended) this.#waitForRoom(batch, error);
        else this.#failed(batch, storageFailed(error));
      },
    );
  }

  #waitForRoom(batch: AppendBatch, error: FlotillaError): void {
    this.#awaitingRoom = batch;
    this.#retry = this.#parts.runtime.setTimer(ROOM_RETRY_MS, () => {
      this.#retry = undefined;
      this.#write(batch);
    });
    if (this.#noRoom !== undefined) return;
    this.#noRoom = error;
    this.#silent = true;
    this.#parts.silenced('storage_full');
    this.#parts.room(error);
  }

  #batchDurable(batch: AppendBatch): void {
    this.#parts.appends.batchDurable();
    if (!this.#ended) {
      const wasFull = this.#noRoom !== undefined;
      this.#silent = false;
      this.#noRoom = undefined;
      if (wasFull) this.#parts.room(undefined);
      this.#parts.batchDurable(batch);
    }
    for (const waiter of batch.waiters) waiter.durable();
  }

  #failed(batch: AppendBatch, error: FlotillaError): void {
    this.#hasFailed = true;
    this.#awaitingRoom = undefined;
    if (!this.#ended) this.#parts.failed(error);
    for (const waiter of batch.waiters) waiter.failed(error);
  }

  /** Waits for a write, but not for a disk that hangs. `write` must not reject. */
  unlessStalled(write: Promise<unknown> | undefined): Promise<void> {
    if (write === undefined) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = this.#parts.runtime.setTimer(STALL_MS, resolve);
      void write.then(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  /** Makes one more write after `end`, unless the one in flight fails. Its own failure is ignored. */
  writeLast(writes: LogBatch): void {
    this.#lastWrite = Promise.resolve(this.#writing)
      .then(() => (this.#hasFailed ? undefined : this.#parts.log.append(writes)))
      .catch(() => undefined);
  }

  /** Starts no more writes. A batch that waits for room fails with `error`. */
  end(error: FlotillaError): void {
    this.#ended = true;
    const stuck = this.#awaitingRoom;
    if (stuck === undefined || this.#writing !== undefined) return;
    this.#retry?.cancel();
    this.#failed(stuck, error);
  }
}

function storageFailed(cause: unknown): FlotillaError {
  if (isFlotillaError(cause, 'StorageFailed')) return cause;
  return new FlotillaError('StorageFailed', {
    message: `the log could not be written: ${asError(cause).message}; this node has left its groups, and must be restarted once the disk is repaired`,
    details: { operation: 'append' },
    cause,
  });
}
