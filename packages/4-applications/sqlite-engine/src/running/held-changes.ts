import type { Run } from '@flotilla/tenants/internal';

/** The changes of one command that are not logged yet may take this much, in bytes. Each is copied several times. */
const BYTES_MAX = 6 * 1_048_576;
/** A large change holds two chunks, a connection and its cache. */
const LARGE_CHANGE_BYTES = 2 * 1_048_576;

/**
 * Counts the memory of changes from their run until they are logged, so that a burst of large ones waits. It counts by
 * the name of the call, so that other commands need not wait for them.
 */
export class HeldChanges {
  readonly #bytes = new Map<string, number>();
  readonly #freed: () => void;

  constructor(freed: () => void) {
    this.#freed = freed;
  }

  isFull(name: string): boolean {
    return (this.#bytes.get(name) ?? 0) >= BYTES_MAX;
  }

  /** Returns the function that ends the count of a run. It may be called more than once. */
  add(name: string, { first }: Pick<Run, 'first'>): () => void {
    let bytes = first === undefined ? 0 : first.after === undefined ? LARGE_CHANGE_BYTES : first.changes.length;
    this.#count(name, bytes);
    return () => {
      const wasFull = this.isFull(name);
      this.#count(name, -bytes);
      bytes = 0;
      if (wasFull && !this.isFull(name)) this.#freed();
    };
  }

  #count(name: string, bytes: number): void {
    this.#bytes.set(name, (this.#bytes.get(name) ?? 0) + bytes);
  }
}

/** Whether a run needs its connection for further chunks. */
export function hasMoreChunks({ first }: Pick<Run, 'first'>): boolean {
  return first !== undefined && first.after === undefined;
}
