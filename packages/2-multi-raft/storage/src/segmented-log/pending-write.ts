import { ByteWriter } from '@flotilla/bytes';
import type { LogBatch } from '../log-engine.js';
import { beginBatch } from './batch-frame.js';
import { encodeGroupWrite } from './group-record.js';
import { type LogIndex, shareOf } from './log-index.js';
import type { Segment } from './segment.js';

/** A larger array is not reused for the next write. */
const KEPT_BYTES_MAX = 8 * 1024 * 1024;

interface Waiter {
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** Appends that will become one batch on disk. Each is encoded immediately into the bytes to be written. */
export class PendingWrite {
  writer: ByteWriter = new ByteWriter(4096);
  /** Whether a batch in it has entries and therefore must not use the reserved space. */
  hasEntries: boolean = false;
  /** Whether the log continues in the next segment first, although the active one has room. */
  leavesSegment: boolean = false;
  readonly #batches: LogBatch[] = [];
  /** Size of each record, in order. */
  readonly #recordBytes: number[] = [];
  readonly #waiters: Waiter[] = [];

  /** Number of appends. */
  get appends(): number {
    return this.#waiters.length;
  }

  /** Whether there is nothing to write, so that the appends only wait for earlier ones. */
  get isEmpty(): boolean {
    return this.#recordBytes.length === 0;
  }

  /** @param bytesMax Maximum size of the records. */
  add(batch: LogBatch, bytesMax: number, waiter: Waiter): void {
    this.#waiters.push(waiter);
    if (batch.length === 0) return;
    const writer = this.writer;
    if (writer.length === 0) beginBatch(writer);
    writer.reserve(bytesMax);
    for (let i = 0; i < batch.length; i++) {
      const write = batch[i];
      if (write === undefined) continue;
      const start = writer.length;
      encodeGroupWrite(writer, write);
      this.#recordBytes.push(writer.length - start);
      if (write.entries !== undefined && write.entries.length > 0) this.hasEntries = true;
    }
    this.#batches.push(batch);
  }

  /**
   * Adds the records of the durable batch to the index, in order. Returns whether they may have superseded earlier
   * records.
   */
  index(index: LogIndex, sequence: number, segment: Segment, payloadBytes: number, sectors: number): boolean {
    let at = 0;
    let hasSuperseded = false;
    for (const batch of this.#batches) {
      for (let i = 0; i < batch.length; i++) {
        const write = batch[i];
        if (write === undefined) continue;
        index.apply(write, sequence, segment, shareOf(this.#recordBytes[at++] ?? 0, payloadBytes, sectors));
        if (write.compactTo !== undefined || write.removed === true || write.resetLog === true) hasSuperseded = true;
      }
    }
    return hasSuperseded;
  }

  resolveAll(): void {
    for (const waiter of this.#waiters) waiter.resolve();
  }

  rejectAll(error: unknown): void {
    for (const waiter of this.#waiters) waiter.reject(error);
  }

  /** Clears it for reuse. */
  reset(): void {
    if (this.writer.length > KEPT_BYTES_MAX) this.writer = new ByteWriter(4096);
    else this.writer.reset();
    this.hasEntries = false;
    this.leavesSegment = false;
    this.#batches.length = 0;
    this.#recordBytes.length = 0;
    this.#waiters.length = 0;
  }
}
