import { isFlotillaError } from '@flotilla/errors/internal';
import { DONE, linkedAbort } from '../request/long-calls.js';
import type { ConnectedWatch, WatchBatch, WatchedEvent } from '../watch/watch-api.js';
import { withKeyspaceName } from './keyspace-name.js';

/** A watch that is returned at once, and opened when the id of its keyspace is known. */
export class DeferredWatch implements ConnectedWatch {
  readonly started: Promise<void>;
  readonly #opening: AbortController;
  readonly #name: string;
  #watch: ConnectedWatch | undefined;
  #wantsProgress = false;
  #isClosed = false;

  /** @internal With a tag, Vue does not wrap this object in a Proxy, through which private fields cannot be read. */
  get [Symbol.toStringTag](): string {
    return 'Watch';
  }

  /** @param open Resolves when a watch has started. Calls `use` with each one that it tries */
  constructor(
    name: string,
    signal: AbortSignal | undefined,
    open: (signal: AbortSignal, use: (watch: ConnectedWatch) => Promise<void>) => Promise<void>,
  ) {
    this.#name = name;
    this.#opening = linkedAbort(signal);
    this.started = open(this.#opening.signal, async (watch) => {
      this.#watch = watch;
      await watch.started;
      if (this.#wantsProgress) watch.requestProgress();
    }).finally(() => this.#opening.abort(DONE));
    // A caller that ignores `started` gets the error from the iterator.
    this.started.catch(() => undefined);
  }

  get connected(): boolean {
    return this.#watch?.connected ?? false;
  }

  get cursor(): string | undefined {
    return this.#watch?.cursor;
  }

  requestProgress(): void {
    if (this.cursor === undefined) this.#wantsProgress = true;
    else this.#watch?.requestProgress();
  }

  close(): void {
    this.#isClosed = true;
    this.#opening.abort(DONE);
    this.#watch?.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }

  [Symbol.asyncIterator](): AsyncIterator<WatchBatch, undefined> {
    const done = { done: true, value: undefined } as const;
    return {
      next: async () => {
        try {
          await this.started;
        } catch (error) {
          if (this.#isClosed || isFlotillaError(error, 'Shutdown')) return done;
          this.close();
          throw error;
        }
        const batches = (this.#watch as ConnectedWatch)[Symbol.asyncIterator]();
        return batches.next().catch((error: unknown) => Promise.reject(withKeyspaceName(error, this.#name)));
      },
      return: () => this[Symbol.asyncDispose]().then(() => done),
    };
  }

  async *events(): AsyncGenerator<WatchedEvent, void, undefined> {
    for await (const { events } of this) yield* events;
  }
}
