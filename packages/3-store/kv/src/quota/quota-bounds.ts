import type { HostMemory } from '@flotilla/runtime';

/** `heap`: the JavaScript heap. `memory`: the container or machine. `data`: the operator's limit. */
export type QuotaName = 'heap' | 'memory' | 'data';

/** A quota and its limit in bytes. */
export interface QuotaBound {
  readonly quota: QuotaName;
  readonly limit: number;
}

/** The heap use of a server without data. */
const IDLE_HEAP_BYTES = 20 * 1_048_576;
/**
 * The fraction of the heap that may stay in use. Above it, the engine mostly collects garbage and then ends the
 * process.
 */
const HEAP_SHARE = 0.75;
/** The most and the least of the machine's or container's memory that data may use. */
const MEMORY_SHARE_MAX = 0.7;
const MEMORY_SHARE_MIN = 1 / 16;
/** The fraction that the process may use. The rest is for its executable, and the kernel's sockets and page tables. */
const PROCESS_SHARE = 0.97;
/** What a busy server takes beside its data, at least. */
const SERVER_BYTES = 72 * 1_048_576;
/** Overwrites leave gaps in the slabs of a store, also at a full quota. They are this full at least, and on average. */
const SLAB_USE_MIN = 3 / 4;
const SLAB_USE_MEAN = 7 / 8;

/**
 * The limit of the quota `memory`. It leaves room for data to spread through overwrites, and for a second copy of the
 * largest store, which a replica builds when it installs a snapshot. A restart uses the same room to read the logs.
 *
 * @param otherBytes What the process takes beside its data.
 */
export function dataLimitBytes(totalBytes: number, otherBytes: number, largestStoreBytes: number): number {
  const room = totalBytes * PROCESS_SHARE - Math.max(SERVER_BYTES, otherBytes);
  const limit = Math.min(
    totalBytes * MEMORY_SHARE_MAX,
    room * SLAB_USE_MIN,
    (room - largestStoreBytes) * SLAB_USE_MEAN,
  );
  return Math.floor(Math.max(limit, totalBytes * MEMORY_SHARE_MIN));
}

/**
 * The limits on a node's data: those derived from the memory of its process, and the operator's.
 *
 * @param quotaBytes 0: no limits at all; undefined: only those of the process.
 */
export function quotaBounds(memory: HostMemory | undefined, quotaBytes: number | undefined): QuotaBound[] {
  if (quotaBytes === 0) return [];
  const bounds: QuotaBound[] = [];
  if (quotaBytes !== undefined) bounds.push({ quota: 'data', limit: quotaBytes });
  if (memory === undefined) return bounds;
  const { heapLimitBytes, totalBytes } = memory;
  const heap = heapLimitBytes * HEAP_SHARE - IDLE_HEAP_BYTES;
  bounds.push({ quota: 'heap', limit: Math.floor(Math.max(heap, heapLimitBytes / 8)) });
  if (totalBytes !== undefined) bounds.push({ quota: 'memory', limit: dataLimitBytes(totalBytes, SERVER_BYTES, 0) });
  return bounds;
}

/** Above this fraction of the heap limit, the engine may end the process at any moment. */
const FULL_FRACTION = 0.85;
/** The heap is measured whenever the stores grow by this fraction of its limit. Measuring costs more than a write. */
const CHECK_STEP = 1 / 64;

/**
 * Detects that data outgrows the heap despite the quota: after a restart with a smaller heap, or under leaders of an
 * earlier release.
 */
export class HeapGuard {
  readonly #memory: () => HostMemory;
  readonly #onExhausted: () => void;
  #nextCheckBytes = 0;
  #isFull = false;

  /** @param onExhausted Called once. */
  constructor(memory: () => HostMemory, onExhausted: () => void) {
    this.#memory = memory;
    this.#onExhausted = onExhausted;
  }

  /** Whether the heap is exhausted, given the bytes that the stores use on it. */
  isFull(storeBytes: number): boolean {
    if (this.#isFull || storeBytes < this.#nextCheckBytes) return this.#isFull;
    const { heapLimitBytes, heapUsedBytes } = this.#memory();
    this.#nextCheckBytes = storeBytes + heapLimitBytes * CHECK_STEP;
    this.#isFull = heapUsedBytes >= heapLimitBytes * FULL_FRACTION;
    if (this.#isFull) this.#onExhausted();
    return this.#isFull;
  }
}
