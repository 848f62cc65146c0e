import { isFlotillaError } from '@flotilla/errors';
import { toFlotillaError } from '@flotilla/errors/internal';
import { onAbort } from '@flotilla/runtime';
import { withOutcome } from '../client-errors.js';
import type { ClientContext } from '../cluster-view/cluster-view.js';
import type { Coordination } from '../coordination.js';
import type { GetOptions } from '../data/requests.js';
import type { Directory, Entry } from './directory.js';

/** Ids that a client remembers. It does not learn of the drop of a keyspace that it no longer uses. */
const ENTRIES_MAX = 100_000;

type Lookups = Pick<Directory, 'peek' | 'find' | 'open'>;

/** A call on a keyspace whose id may not be known yet. */
export interface NamedCall<T> {
  /** Names the call in messages. */
  readonly operation: string;
  readonly options: GetOptions;
  /** Without a `timeoutMs` it waits for ever, as a lock does. */
  readonly waits?: boolean | undefined;
  /** Makes the call on the client. The options name the keyspace by its id. */
  send(options: GetOptions, entry: Entry): Promise<T>;
  /** Rejects if an argument is bad, without asking the cluster. Such a call must not create a keyspace. */
  check(): Promise<void>;
  /** The outcome if the keyspace does not exist. Undefined: the call creates it. */
  readonly ifMissing: (() => T) | undefined;
}

/** A call that waits for the id of its keyspace. */
interface Waiter {
  readonly creates: boolean;
  readonly isStale: boolean;
  /** Resolves when its arguments are checked. If they are bad, it has left the queue by then. */
  readonly checked: Promise<void>;
  begin(entry: Entry | undefined): void;
  fail(error: unknown): void;
}

/** Runs calls on named keyspaces. It remembers their ids; calls that wait for one are sent in the order they came. */
export class NamedCalls {
  readonly #directory: Lookups;
  readonly #parts: Coordination;
  readonly #context: ClientContext;
  readonly #entries = new Map<string, Entry>();
  readonly #queues = new Map<string, Set<Waiter>>();
  #clusterId: string | undefined;

  constructor(directory: Lookups, parts: Coordination, context: ClientContext) {
    this.#directory = directory;
    this.#parts = parts;
    this.#context = context;
  }

  /** After a restore, a name may stand for another id. */
  #cached(name: string): Entry | undefined {
    const { clusterId } = this.#context.view;
    if (clusterId !== this.#clusterId) this.#entries.clear();
    this.#clusterId = clusterId;
    return this.#entries.get(name);
  }

  #remember(name: string, entry: Entry): void {
    const [oldest] = this.#entries.keys();
    if (oldest !== undefined && this.#entries.size >= ENTRIES_MAX) this.#entries.delete(oldest);
    this.#entries.set(name, entry);
  }

  /** Makes a call. If the keyspace turns out to be dropped, repeats it on what the name stands for now. */
  async run<T>(name: string, call: NamedCall<T>): Promise<T> {
    const { runtime } = this.#context;
    const { timeoutMs } = call.options;
    const deadline = runtime.now() + (timeoutMs ?? 0);
    let { options } = call;
    const withTimeLeft = (): GetOptions =>
      timeoutMs === undefined ? options : { ...options, timeoutMs: Math.max(1, Math.round(deadline - runtime.now())) };
    for (let isFirst = true; ; isFirst = false) {
      const cached = this.#cached(name);
      let used = cached;
      const send = async (entry: Entry | undefined): Promise<T> => {
        used = entry;
        if (entry === undefined) return (call.ifMissing as () => T)();
        return call.send({ ...withTimeLeft(), keyspace: entry.id }, entry);
      };
      try {
        return await (cached === undefined
          ? (await this.#enqueue(name, call, withTimeLeft(), send)).sent
          : send(cached));
      } catch (error) {
        const isDropped = isFlotillaError(error, 'KeyspaceDropped') && error.details.keyspace === used?.id;
        // The cursor may be from another client, which knows a newer keyspace of this name.
        const mayBeDropped = isFirst && cached !== undefined && isFlotillaError(error, 'CursorInvalid');
        if (!(isDropped || mayBeDropped) || error.outcome === 'unknown') throw error;
      }
      if (this.#entries.get(name) === used) this.#entries.delete(name);
      // The replica may only have been behind the creation.
      if (options.consistency === 'stale') options = { ...options, consistency: 'linearizable' };
    }
  }

  /** Resolves when the call has been sent. Until then, a timeout or an abort is definite. */
  #enqueue<T>(
    name: string,
    call: NamedCall<T>,
    options: GetOptions,
    send: (entry: Entry | undefined) => Promise<T>,
  ): Promise<{ readonly sent: Promise<T> }> {
    const { long, outage } = this.#parts;
    const { timeoutMs = call.waits === true ? Infinity : this.#context.settings.requestTimeoutMs } = options;
    const wait = (signal: AbortSignal): Promise<{ readonly sent: Promise<T> }> => {
      const { promise, resolve, reject } = Promise.withResolvers<{ readonly sent: Promise<T> }>();
      const queue = this.#queues.get(name) ?? new Set();
      const fail = (error: unknown): void => void (queue.delete(waiter) && reject(error));
      const waiter: Waiter = {
        creates: call.ifMissing === undefined,
        isStale: options.consistency === 'stale',
        checked: call.check().catch(fail),
        begin: (entry) => void (queue.delete(waiter) && resolve({ sent: send(entry) })),
        fail,
      };
      queue.add(waiter);
      onAbort(signal, () => fail(signal.reason));
      if (!this.#queues.has(name)) void this.#serve(name, queue);
      return promise;
    };
    return long.wait(call.operation, { ...options, timeoutMs }, wait, () => outage(0));
  }

  async #serve(name: string, queue: Set<Waiter>): Promise<void> {
    const { long } = this.#parts;
    this.#queues.set(name, queue);
    while (queue.size > 0) {
      // That a keyspace is missing holds only for the calls that came before the directory was asked.
      let round: Waiter[] = [];
      try {
        const entry = await long.retry(0, long.closing, async () => {
          round = [...queue];
          for (const { checked } of round) await checked;
          round = round.filter((waiter) => queue.has(waiter));
          return this.#lookUp(name, round);
        });
        if (entry !== undefined) this.#remember(name, entry);
        for (const waiter of entry === undefined ? round : queue) waiter.begin(entry);
      } catch (error) {
        // A full group refuses to create the keyspace, but reads can go on.
        const creators = round.filter(({ creates }) => creates);
        const definite = withOutcome(toFlotillaError(error), 'definite');
        for (const waiter of creators.length > 0 ? creators : round) waiter.fail(definite);
      }
    }
    this.#queues.delete(name);
  }

  async #lookUp(name: string, round: readonly Waiter[]): Promise<Entry | undefined> {
    if (round.length === 0) return undefined;
    if (round.some(({ creates }) => creates)) return this.#directory.open(name);
    return round.every(({ isStale }) => isStale) ? this.#directory.peek(name) : this.#directory.find(name);
  }
}
