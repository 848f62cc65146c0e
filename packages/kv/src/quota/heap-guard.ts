import type { HostMemory } from '@flotilla/runtime';

/** Part of the heap's limit from which on the engine may end the process at any moment. */
const FULL_FROM = 0.85;
/** The heap is looked at each time that stores have grown by this part of its limit: a look costs more than a write. */
const LOOK_EVERY = 1 / 64;

/**
 * Notices that the data outgrows the heap although writes are refused: as a server starts whose heap is smaller than it
 * was, or while leaders of an earlier release go on writing.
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
