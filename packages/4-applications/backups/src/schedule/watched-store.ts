import type { Runtime } from '@flotilla/runtime';
import type { ByteRange, Listing, ObjectStore } from '../store/object-store.js';

/** A call is stalled after so long, and one more ms for each `BYTES_PER_MS` that it moves (ms). */
const STALL_MS = 10_000;
const BYTES_PER_MS = 64;

/** Tells the failures of a store from those of the cluster, and notices a silent store before its calls time out. */
export class WatchedStore implements ObjectStore {
  readonly name: string;
  readonly #store: ObjectStore;
  readonly #runtime: Runtime;
  readonly #onStall: (reason: string) => void;
  readonly #errors = new WeakSet<object>();
  readonly #stalls = new Set<{ readonly reason: string }>();
  /** The size of the largest object that was stored. It stands in for the unknown size of a download. */
  #largestBytes = 0;

  constructor(store: ObjectStore, runtime: Runtime, onStall: (reason: string) => void) {
    this.name = store.name;
    this.#store = store;
    this.#runtime = runtime;
    this.#onStall = onStall;
  }

  /** Describes a call that is stalled now, if there is one. */
  get stall(): string | undefined {
    return [...this.#stalls][0]?.reason;
  }

  hasThrown(error: unknown): boolean {
    return this.#errors.has(error as object);
  }

  put(path: string, bytes: Uint8Array, signal: AbortSignal): Promise<void> {
    this.#largestBytes = Math.max(this.#largestBytes, bytes.length);
    return this.#watch('a write', bytes.length, this.#store.put(path, bytes, signal));
  }

  get(path: string, signal: AbortSignal, range?: ByteRange): Promise<Uint8Array | undefined> {
    return this.#watch('a read', range?.length ?? this.#largestBytes, this.#store.get(path, signal, range));
  }

  list(folder: string, signal: AbortSignal): Promise<Listing> {
    return this.#watch('a listing', 0, this.#store.list(folder, signal));
  }

  delete(path: string, signal: AbortSignal): Promise<void> {
    return this.#watch('a delete', 0, this.#store.delete(path, signal));
  }

  async #watch<T>(what: string, bytes: number, call: Promise<T>): Promise<T> {
    const limitMs = STALL_MS + Math.ceil(bytes / BYTES_PER_MS);
    const stall = { reason: `${this.name} has not answered ${what} within ${Math.round(limitMs / 1_000)} s` };
    const timer = this.#runtime.setTimer(limitMs, () => {
      this.#stalls.add(stall);
      this.#onStall(stall.reason);
    });
    try {
      return await call;
    } catch (error) {
      this.#errors.add(error as object);
      throw error;
    } finally {
      timer.cancel();
      this.#stalls.delete(stall);
    }
  }
}
