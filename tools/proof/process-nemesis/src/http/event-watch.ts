import { KeyValuePair, type WatchedEvent } from '@flotilla/client/internal';
import { sleep, until } from '@flotilla/fleet';
import { vshardOfKey } from '@flotilla/routing';
import type { Prng } from '@flotilla/runtime/virtual';
import { type ClientHistory, EventOrderCheck } from '@flotilla/simulator/internal';
import type { Caller, HttpCounts } from './caller.js';

/** The watch also moves to another server by itself after one of these times, in ms. */
const STAYS_MS = [300, 1_000, 4_000];
const RETRY_MS = 25;
const CATCH_UP_MS = 60_000;

type PairJson = Omit<KeyValuePair, 'key' | 'value'> & { readonly key: string; readonly value: string };

/** Reads server-sent events, and resumes by `Last-Event-ID` on another server whenever its stream ends. */
export class EventWatch {
  readonly #caller: Caller;
  readonly #counts: HttpCounts;
  readonly #check = new EventOrderCheck();
  readonly #started = Promise.withResolvers<void>();
  #lastId: string | undefined;
  #hasEnded = false;

  constructor(caller: Caller, counts: HttpCounts) {
    this.#caller = caller;
    this.#counts = counts;
  }

  /** Resolves when all later writes will be seen. */
  get started(): Promise<void> {
    return this.#started.promise;
  }

  /** Watches until the signal aborts. Rejects if an event is missing, late or repeated. */
  async run(prefix: string, prng: Prng, signal: AbortSignal): Promise<void> {
    try {
      while (!signal.aborted) {
        const headers = this.#lastId === undefined ? {} : { 'last-event-id': this.#lastId };
        const stay = new AbortController();
        void sleep(prng.pick(STAYS_MS), signal).then(() => stay.abort());
        const response = await this.#caller.open(
          `/v1/watch?prefix=${encodeURIComponent(prefix)}`,
          headers,
          stay.signal,
        );
        if (response?.body) {
          if (this.#lastId !== undefined) this.#counts.resumed++;
          await this.#read(response.body);
        }
        await sleep(RETRY_MS, signal);
      }
    } finally {
      this.#hasEnded = true;
    }
  }

  /** Waits until the watch has reached the final state, and compares its events with the history. */
  async finish(final: ReadonlyMap<string, KeyValuePair | undefined>, history: ClientHistory): Promise<void> {
    this.#check.final = final;
    const options = { timeoutMs: CATCH_UP_MS, explain: () => this.#check.missing() ?? '' };
    await until('the watch has caught up', () => this.#hasEnded || this.#check.missing() === undefined, options);
    if (!this.#hasEnded) this.#check.checkWrites(history);
  }

  /** The events of a revision count when its last one, which has the id, has arrived. */
  async #read(body: ReadableStream<Uint8Array>): Promise<void> {
    const held: WatchedEvent[] = [];
    for await (const { event, id, data = '' } of eventsOf(body)) {
      if (event === 'ready') this.#started.resolve();
      if (event === 'put' || event === 'delete') held.push({ type: event, kv: pairOf(data), prevKv: undefined });
      if (id === undefined) continue;
      this.#lastId = id;
      this.#counts.events += held.length;
      // Events do not name their group, but the keys of one vShard share it.
      for (const [group, events] of Map.groupBy(held.splice(0), ({ kv }) => vshardOfKey(kv.key))) {
        this.#check.check({ group, revision: events[0]?.kv.modRevision ?? 0, events });
      }
    }
  }
}

function pairOf(data: string): KeyValuePair {
  const json = JSON.parse(data) as PairJson;
  return new KeyValuePair({ ...json, key: Buffer.from(json.key), value: Buffer.from(json.value) });
}

/** The fields of each complete event, until the stream ends or breaks. */
async function* eventsOf(body: ReadableStream<Uint8Array>): AsyncGenerator<Record<string, string | undefined>> {
  let rest = '';
  try {
    for await (const chunk of body) {
      // Keys and values are ASCII, so no chunk ends within a character.
      const blocks = (rest + Buffer.from(chunk).toString()).split('\n\n');
      rest = blocks.pop() ?? '';
      for (const block of blocks) yield Object.fromEntries(block.split('\n').map((line) => line.split(/: (.*)/, 2)));
    }
  } catch {
    // The server was killed, or the watch moves on.
  }
}
