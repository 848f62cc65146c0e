import { isFlotillaError } from '@flotilla/errors';
import type { KeyValueClient } from '../client-face.js';
import type { KeySelector } from '../data/key-selector.js';
import type { KeyValuePair } from '../data/key-value-pair.js';
import type { Watch, WatchedEvent, WatchOptions } from '../watch/watch-face.js';
import type { LiveView } from './presence-face.js';

/** Pairs of a range in memory, kept up to date by a watch. */
export class LivePairs implements LiveView {
  readonly #client: KeyValueClient;
  readonly #selector: KeySelector;
  readonly #options: Pick<WatchOptions, 'signal' | 'keyspace'>;
  #pairs = new Map<string, KeyValuePair>();
  #watch: Watch | undefined;
  #closed = false;

  constructor(client: KeyValueClient, selector: KeySelector, options: Pick<WatchOptions, 'signal' | 'keyspace'>) {
    this.#client = client;
    this.#selector = selector;
    this.#options = options;
  }

  get pairs(): ReadonlyMap<string, KeyValuePair> {
    return this.#pairs;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<ReadonlyMap<string, KeyValuePair>, void, undefined> {
    try {
      while (!this.#closed) {
        const cursor = await this.#read();
        yield this.#pairs;
        if (this.#closed) return;
        yield* this.#follow(cursor);
      }
    } finally {
      this.close();
    }
  }

  /** Reads everything, and gives the cursor from which a watch misses nothing. */
  async #read(): Promise<string> {
    const pairs = new Map<string, KeyValuePair>();
    let cursor: string | undefined;
    for (let more = true; more;) {
      const options = cursor === undefined ? this.#options : { ...this.#options, cursor };
      const page = await this.#client.range(this.#selector, options);
      for (const pair of page.kvs) pairs.set(pair.keyText(), pair);
      ({ cursor, more } = page);
    }
    this.#pairs = pairs;
    return cursor as string;
  }

  async *#follow(cursor: string): AsyncGenerator<ReadonlyMap<string, KeyValuePair>, void, undefined> {
    try {
      this.#watch = this.#client.watch(this.#selector, { ...this.#options, cursor });
      for await (const { events } of this.#watch) {
        for (const event of events) this.#apply(event);
        yield this.#pairs;
      }
      this.#closed = true;
    } catch (error) {
      // History that the watch still needed is gone: everything is read again.
      if (!isFlotillaError(error, 'Compacted')) throw error;
    }
  }

  #apply({ type, kv }: WatchedEvent): void {
    if (type === 'put') this.#pairs.set(kv.keyText(), kv);
    else this.#pairs.delete(kv.keyText());
  }

  close(): void {
    this.#closed = true;
    this.#watch?.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }
}
