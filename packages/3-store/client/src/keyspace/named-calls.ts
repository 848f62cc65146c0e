import { badArgument, FlotillaError, isFlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import { BoundedCache, onAbort } from '@flotilla/runtime/internal';
import { withOutcome } from '../client-errors.js';
import type { Coordination } from '../coordination.js';
import type { ScopedCall, ScopedOptions } from '../core/scope.js';
import { CALL_RULES } from '../data/arguments.js';
import { guardOf } from '../data/write-guard.js';
import { RESTRAINT } from '../data/foreign-options.js';
import { callRules, checkCall } from '../data/option-rules.js';
import type { CallOptions } from '../data/requests.js';
import { leaseLost } from '../lease/held-lease.js';
import { AskedDirectory } from './asked-directory.js';
import { Directory, type Entry } from './directory.js';
import type { KeyspaceInfo, Keyspaces } from './keyspace-api.js';
import { checkKeyspaceName } from './keyspace-name.js';
import type { PrincipalGate } from '../data/principal-gate.js';

const LIST_RULES = callRules('keyspaces.list', CALL_RULES, 'prefix|limit|filter.*|match|pattern|group');
const DROP_RULES = callRules('keyspaces.drop', CALL_RULES, RESTRAINT, 'if.*|only.*|unless.*|keep.*|prefix');
/** Ids that a client remembers. It does not learn of the drop of a keyspace that it no longer uses. */
const ENTRIES_MAX = 100_000;

/** A call that waits for the id of its keyspace. */
interface Waiter {
  readonly creates: boolean;
  readonly isStale: boolean;
  begin(entry: Entry | undefined): void;
  fail(error: unknown): void;
}

/** Runs calls on named keyspaces. It remembers their ids; calls that wait for one are sent in the order they came. */
export class NamedCalls implements Keyspaces {
  readonly #directory: Directory | AskedDirectory;
  readonly #parts: Coordination;
  readonly #entries = new BoundedCache<string, Entry>(ENTRIES_MAX);
  readonly #queues = new Map<string, Set<Waiter>>();
  #clusterId: string | undefined;

  /** @internal With a tag, Vue does not wrap this object in a Proxy, through which private fields cannot be read. */
  get [Symbol.toStringTag](): string {
    return 'Keyspaces';
  }

  constructor(parts: Coordination) {
    this.#directory = parts.settings.hasToken ? new AskedDirectory(parts.view) : new Directory(parts);
    this.#parts = parts;
  }

  /** After a restore, a name may stand for another id. */
  #cached(name: string): Entry | undefined {
    const { clusterId } = this.#parts.view;
    if (clusterId !== this.#clusterId) this.#entries.clear();
    this.#clusterId = clusterId;
    return this.#entries.get(name);
  }

  async list(options: CallOptions = {}): Promise<readonly KeyspaceInfo[]> {
    checkCall(options, LIST_RULES);
    return this.#directory.list(options);
  }

  async drop(name: string, options: CallOptions = {}): Promise<boolean> {
    checkKeyspaceName(name);
    checkCall(options, DROP_RULES);
    return this.#directory.drop(name, options);
  }

  async isolate(name: string, options?: CallOptions): Promise<number> {
    const entry = await this.entry(name, false);
    if (entry === undefined) throw badArgument('name', 'be that of a keyspace that exists', name);
    return (await this.#parts.admin.call('isolateKeyspace', { keyspace: entry.id }, options)).group;
  }

  /** What a name stands for now. @throws {FlotillaError} InvalidArgument */
  entry(name: string, create: boolean): Promise<Entry | undefined> {
    checkKeyspaceName(name);
    return create ? this.#directory.open(name) : this.#directory.find(name);
  }

  /** Cheaper than `list`, which counts all keys. */
  async names(call: CallOptions): Promise<string[]> {
    return (await this.#directory.entries(call)).map(([name]) => name);
  }

  /**
   * Makes a call. If the keyspace turns out to be dropped, repeats it on what the name stands for now.
   *
   * @param gate That of the call's principal. It must allow the name, and learns the id
   */
  async run<O extends ScopedOptions, T>(
    name: string,
    given: ScopedCall<O, T>,
    gate: PrincipalGate | undefined,
  ): Promise<T> {
    gate?.chargeRead();
    gate?.authorize({ kind: 'keyspace', name });
    const call = { ...given, ifMissing: refusalIfMissing(name, given.options) ?? given.ifMissing };
    const { runtime } = this.#parts;
    const { timeoutMs } = call.options;
    const deadline = runtime.now() + (timeoutMs ?? 0);
    let options = { ...call.options };
    const withTimeLeft = (): O =>
      timeoutMs === undefined ? options : { ...options, timeoutMs: Math.max(1, Math.round(deadline - runtime.now())) };
    for (let isFirst = true; ; isFirst = false) {
      const cached = this.#cached(name);
      let used = cached;
      const send = async (entry: Entry | undefined): Promise<T> => {
        used = entry;
        if (entry === undefined) return (call.ifMissing as () => T)();
        gate?.learnName(entry.id, name);
        return call.send({ ...withTimeLeft(), keyspace: entry.id }, entry.revision);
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
    call: Omit<ScopedCall<ScopedOptions, T>, 'send'>,
    options: ScopedOptions,
    send: (entry: Entry | undefined) => Promise<T>,
  ): Promise<{ readonly sent: Promise<T> }> {
    const { long, outage } = this.#parts;
    const { timeoutMs = call.waits === true ? Infinity : this.#parts.settings.requestTimeoutMs } = options;
    const wait = (signal: AbortSignal): Promise<{ readonly sent: Promise<T> }> => {
      // A lock that was lost, perhaps by a drop, must not create the keyspace.
      guardOf(options.lock)?.checkLocally();
      const { promise, resolve, reject } = Promise.withResolvers<{ readonly sent: Promise<T> }>();
      const queue = this.#queues.get(name) ?? new Set();
      const fail = (error: unknown): void => {
        if (queue.delete(waiter)) reject(error);
      };
      const waiter: Waiter = {
        creates: call.ifMissing === undefined,
        isStale: options.consistency === 'stale',
        begin: (entry) => {
          if (queue.delete(waiter)) resolve({ sent: send(entry) });
        },
        fail,
      };
      queue.add(waiter);
      onAbort(signal, () => fail(signal.reason));
      if (!this.#queues.has(name)) void this.#serve(name, queue);
      return promise;
    };
    return long.wait(call.name, { ...options, timeoutMs }, wait, () => outage(0));
  }

  async #serve(name: string, queue: Set<Waiter>): Promise<void> {
    const { long } = this.#parts;
    this.#queues.set(name, queue);
    while (queue.size > 0) {
      // That a keyspace is missing holds only for the calls that came before the directory was asked.
      let round: Waiter[] = [];
      try {
        const entry = await long.retry(0, long.closing, () => this.#lookUp(name, (round = [...queue])));
        if (entry !== undefined) this.#entries.set(name, entry);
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

/** A cursor or a lease belongs to a keyspace that existed. */
function refusalIfMissing(name: string, { cursor, lease = 0 }: ScopedOptions): (() => never) | undefined {
  if (cursor === undefined && lease === 0) return undefined;
  return () => {
    const why = `the keyspace ${JSON.stringify(name)} was dropped, or never existed`;
    if (cursor === undefined) throw leaseLost(lease, why);
    throw new FlotillaError('CursorInvalid', { message: `${why}; start without a cursor`, details: { reason: why } });
  };
}
