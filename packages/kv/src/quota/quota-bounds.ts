import type { HostMemory } from '@flotilla/runtime';

/** `heap`: the engine's heap. `memory`: the container or machine. `data`: what the operator allows. */
export type QuotaName = 'heap' | 'memory' | 'data';

/** How many bytes something may take. */
export interface QuotaBound {
  readonly quota: QuotaName;
  readonly limit: number;
}

/** Of the heap: what a server without data takes. */
const IDLE_HEAP_BYTES = 20 * 1_048_576;
/**
 * The fraction of the heap that may stay in use. Above it, the engine mostly collects garbage and then ends the
 * process.
 */
const HEAP_SHARE = 0.75;
/**
 * Part of the machine's or container's memory that data may take; the rest is for garbage, for connections and for the
 * system.
 */
const MEMORY_SHARE = 0.7;

/**
 * The bounds of a node's data: those that follow from the memory of its process, and the operator's own.
 *
 * @param quotaBytes 0: no bounds at all; undefined: only those of the process.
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

/** Part of the heap's limit from which on the engine may end the process at any moment. */
const FULL_FROM = 0.85;
/** The heap is measured whenever the stores grow by this fraction of its limit. Measuring costs more than a write. */
const LOOK_EVERY = 1 / 64;

/**
 * Detects that data outgrows the heap despite the quota: after a restart with a smaller heap, or under leaders of an
 * earlier release.
 */
export class HeapGuard {
  readonly #memory: () => HostMemory;
  readonly #outgrown: () => void;
  #lookFrom = 0;
  #isFull = false;

  /** @param outgrown Called once. */
  constructor(memory: () => HostMemory, outgrown: () => void) {
    this.#memory = memory;
    this.#outgrown = outgrown;
  }

  /** The stores take this many bytes of the heap; whether that is too much. */
  isFull(storeBytes: number): boolean {
    if (this.#isFull || storeBytes < this.#lookFrom) return this.#isFull;
    const { heapLimitBytes, heapUsedBytes } = this.#memory();
    this.#lookFrom = storeBytes + heapLimitBytes * LOOK_EVERY;
    this.#isFull = heapUsedBytes >= heapLimitBytes * FULL_FROM;
    if (this.#isFull) this.#outgrown();
    return this.#isFull;
  }
}
