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
/**
 * The fraction of the machine's or container's memory that data may use. The rest is for garbage, connections and the
 * system.
 */
const MEMORY_SHARE = 0.7;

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
  if (totalBytes !== undefined) bounds.push({ quota: 'memory', limit: Math.floor(totalBytes * MEMORY_SHARE) });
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
