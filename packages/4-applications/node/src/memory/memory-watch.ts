import { sum } from '@flotilla/bytes/internal';
import type { KvGroups } from '@flotilla/kv';
import { dataLimitBytes } from '@flotilla/kv/internal/endpoint';
import type { ProcessMemory, Runtime, Timer } from '@flotilla/runtime/internal';
import { MemoryInUse } from './memory-in-use.js';

/** The next measurement comes before the process could fill the free memory at this rate. */
const GROWTH_BYTES_PER_MS = 2 * 1_048_576;
/** It comes sooner by this factor while large buffers come and go. */
const CHURN_FACTOR = 4;
const CHURN_BYTES = 524_288;
const POLL_MS_MIN = 20;
const POLL_MS_MAX = 1_000;
/** The limit moves in steps of this part of the memory, so that it does not follow each measurement. */
const STEP_SHARE = 1 / 128;
/**
 * When garbage is collected: once `used` of the memory is in use, and `garbage` of it may be garbage. The first row
 * that applies counts.
 */
const PRESSURES = [
  { used: 4 / 5, garbage: 1 / 32 },
  { used: 1 / 2, garbage: 1 / 16 },
] as const;
/** The collections of all servers in a process take at most this part of its time. */
const TIME_SHARE = 1 / 10;
/** Room for garbage that had to wait for a collection is kept from the data for this long. */
const RESERVE_MS = 10_000;
/** V8 itself frees dead buffers at this size. */
const RESERVE_BYTES_MAX = 64 * 1_048_576;
/** While writes are refused, garbage is also collected this often: an idle program would keep what it has dropped. */
const REFUSING_COLLECT_MS = 10_000;
/** With a larger heap, a collection would pause the server for long enough to cause elections. */
const COLLECTED_HEAP_BYTES_MAX = 256 * 1_048_576;

/** The earliest time for the next collection, by the runtime that the servers of a process share. */
const nextCollectionMs = new WeakMap<Runtime, number>();

/** The process that a `MemoryWatch` watches. */
export interface WatchedProcess {
  readonly runtime: Runtime;
  /** The memory of its container or computer. */
  readonly totalBytes: number;
  readonly measure: () => ProcessMemory | undefined;
  readonly collectGarbage: () => void;
}

/**
 * Sets the quota `memory` to what the rest of the process leaves for data. When memory is tight, it also collects
 * garbage: V8 lets 64 MiB of dead buffers pile up in any container, and frees none in an idle process.
 */
export class MemoryWatch implements Disposable {
  readonly #quota: KvGroups['quota'];
  readonly #process: WatchedProcess;
  readonly #inUse: MemoryInUse;
  /** The least that heap and buffers have held beside the data since the last collection. More may be garbage. */
  #otherBytesMin = Infinity;
  #bufferBytes = 0;
  #collectedAtMs = -Infinity;
  #reserve = { bytes: 0, untilMs: -Infinity };
  #timer: Timer;

  constructor(quota: KvGroups['quota'], process: WatchedProcess) {
    this.#quota = quota;
    this.#process = process;
    this.#inUse = new MemoryInUse(process.totalBytes);
    this.#timer = process.runtime.setTimer(0, () => this.#poll());
  }

  #poll(): void {
    const memory = this.#process.measure();
    const pollMs = memory === undefined ? POLL_MS_MAX : this.#adjust(memory);
    this.#timer = this.#process.runtime.setTimer(pollMs, () => this.#poll());
  }

  /** Returns the time until the next measurement, in ms. */
  #adjust(memory: ProcessMemory): number {
    const { runtime, totalBytes } = this.#process;
    const { dataBytes, largestBytes } = this.#sizes();
    const usedBytes = this.#inUse.update(memory);
    const otherBytes = memory.heapBytes + memory.bufferBytes - dataBytes;
    this.#otherBytesMin = Math.min(this.#otherBytesMin, otherBytes);
    const garbageBytes = otherBytes - this.#otherBytesMin;
    const isDue = memory.heapBytes <= COLLECTED_HEAP_BYTES_MAX && this.#isCollectionDue(usedBytes, garbageBytes);
    const waitMs = isDue ? (nextCollectionMs.get(runtime) ?? -Infinity) - runtime.now() : Infinity;
    if (waitMs <= 0) {
      this.#collect();
      return 0;
    }
    const comingBytes = Math.max(0, this.#reservedBytes(isDue ? garbageBytes : 0) - garbageBytes);
    this.#setLimit(dataLimitBytes(totalBytes, usedBytes + comingBytes - dataBytes, largestBytes));
    return Math.min(waitMs, this.#pollMs(totalBytes - usedBytes, memory));
  }

  /** Garbage that came faster than it may be collected will do so again, so writes are refused that much earlier. */
  #reservedBytes(waitingBytes: number): number {
    const nowMs = this.#process.runtime.now();
    const bytes = Math.min(waitingBytes, RESERVE_BYTES_MAX);
    if (bytes >= this.#reserve.bytes || nowMs >= this.#reserve.untilMs)
      this.#reserve = { bytes, untilMs: nowMs + RESERVE_MS };
    return this.#reserve.bytes;
  }

  #pollMs(freeBytes: number, { bufferBytes }: ProcessMemory): number {
    const factor = Math.abs(bufferBytes - this.#bufferBytes) < CHURN_BYTES ? 1 : CHURN_FACTOR;
    this.#bufferBytes = bufferBytes;
    return Math.min(POLL_MS_MAX, Math.max(POLL_MS_MIN, freeBytes / GROWTH_BYTES_PER_MS) / factor);
  }

  /** The bytes that the quota counts, and those of the largest store. During a start, the quota has no limits yet. */
  #sizes(): { dataBytes: number; largestBytes: number } {
    const sizes = [...this.#quota.stores.values()].map(({ heapBytes, valueBytes }) => heapBytes + valueBytes);
    const use = this.#quota.uses.find(({ quota }) => quota === 'memory');
    return { dataBytes: use?.used ?? sum(sizes), largestBytes: Math.max(0, ...sizes) };
  }

  #isCollectionDue(usedBytes: number, garbageBytes: number): boolean {
    const { runtime, totalBytes } = this.#process;
    const sinceMs = runtime.now() - this.#collectedAtMs;
    const pressure = PRESSURES.find(({ used }) => usedBytes >= totalBytes * used);
    if (pressure === undefined) return false;
    if (this.#quota.state === 'exceeded' && sinceMs >= REFUSING_COLLECT_MS) return true;
    return garbageBytes >= totalBytes * pressure.garbage;
  }

  #collect(): void {
    const { runtime, collectGarbage } = this.#process;
    this.#collectedAtMs = runtime.now();
    collectGarbage();
    nextCollectionMs.set(runtime, this.#collectedAtMs + (runtime.now() - this.#collectedAtMs) / TIME_SHARE);
    this.#otherBytesMin = Infinity;
  }

  #setLimit(limit: number): void {
    const { uses } = this.#quota;
    const old = uses.find(({ quota }) => quota === 'memory');
    if (old === undefined || Math.abs(limit - old.limit) < this.#process.totalBytes * STEP_SHARE) return;
    this.#quota.limit(uses.map((use) => ({ quota: use.quota, limit: use === old ? limit : use.limit })));
  }

  [Symbol.dispose](): void {
    this.#timer.cancel();
  }
}
