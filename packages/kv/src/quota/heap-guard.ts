import type { HostMemory } from '@flotilla/runtime';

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
