import {
  compare,
  type CompareSpec,
  type FlotillaClient,
  type KeyValuePair,
  missing,
  op,
  type WriteResult,
} from '@flotilla/client';
import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { delay, type Runtime } from '@flotilla/runtime';
import type { Prng } from '@flotilla/runtime/virtual';
import { violated } from '../invariants/invariant.js';
import { type ClientHistory, type ClientOperation, type ClientOutput, valueOf } from './client-history.js';
import { type Keys, PAIR, PAIR_PREFIX } from './keys.js';
import { mark, markedValue, unpadded } from './operation-mark.js';

/** The only value that is written more than once. */
const SHARED = 'shared';
/** Longer lists are reset. */
const LIST_MAX = 160;
/** More than a sector of a disk. */
const LARGE_BYTES = 6_000;
/** A follower asks the leader first, so its reads must be linearizable too. */
const CONSISTENCIES = ['linearizable', 'linearizable', 'follower'] as const;

/** The share of each operation, in percent. `pastRead` and `compact` need an `Oracle`. */
export type Mix = Readonly<Partial<Record<OperationName, number>>>;

type OperationName =
  | 'put'
  | 'get'
  | 'append'
  | 'replace'
  | 'markedDelete'
  | 'delete'
  | 'putShared'
  | 'putPair'
  | 'range'
  | 'staleRange'
  | 'pastRead'
  | 'compact';

/** For each group, the highest revision that any client has seen. */
export type Floors = ReadonlyMap<number, number>;

/** Knows what the replicas have applied, and checks each answer at once. Its checks throw InvariantViolation. */
export interface Oracle {
  floors(): Floors;
  /** The group of a key and that group's current revision, once a write of the key was acknowledged. */
  currentRevision(key: string): WriteResult | undefined;
  checkWrite(operation: ClientOperation, result: WriteResult, floors: Floors): void;
  checkPair(pair: KeyValuePair | undefined): void;
  checkPastRead(key: string, at: WriteResult, pair: KeyValuePair | undefined): void;
  checkRange(
    prefix: string,
    pairs: readonly KeyValuePair[],
    revisions: readonly WriteResult[],
    floors: Floors | 'stale',
  ): void;
}

/** Options for `ClientLoop`. */
export interface ClientLoopOptions {
  readonly client: FlotillaClient;
  readonly runtime: Runtime;
  readonly prng: Prng;
  readonly history: ClientHistory;
  /** The name of the loop in the history. */
  readonly process: string;
  readonly keys: Keys;
  readonly mix: Mix;
  /** Mean pause per operation, in ms. */
  readonly pauseMs: number;
  /** Number of operations that follow each other closely (default 1). */
  readonly burst?: number;
  /** Values are padded to a random size up to this. */
  readonly valueBytes: number;
  /** Each request has one of these timeouts. */
  readonly timeoutsMs: readonly number[];
  readonly oracle?: Oracle;
  /** Ends the loop after the operation in progress. */
  readonly signal: AbortSignal;
  /** Called with each violation, and with each error that is not a FlotillaError. */
  readonly report: (error: unknown) => void;
}

type Send<Result> = (limits: { readonly timeoutMs: number; readonly signal?: AbortSignal }) => Promise<Result>;

/** Runs random operations on a client, one after another, and records them in a history. */
export class ClientLoop {
  readonly #options: ClientLoopOptions;
  readonly #client: FlotillaClient;
  readonly #history: ClientHistory;
  readonly #prng: Prng;
  readonly #oracle: Oracle | undefined;
  /** The last pair read for each key, so that a compare-and-set can succeed. */
  readonly #known = new Map<string, KeyValuePair | undefined>();
  readonly #operations: Record<OperationName, (key: string) => Promise<unknown>> = {
    put: (key) => this.#put(key),
    get: (key) => this.#get(key),
    append: (key) => this.#append(key),
    replace: (key) => this.#replace(key),
    markedDelete: (key) => this.#markedDelete(key),
    delete: (key) => this.#delete(key),
    putShared: (key) => this.#putShared(key),
    putPair: () => this.#putPair(),
    range: () => this.#range(),
    staleRange: () => this.#staleRange(),
    pastRead: (key) => this.#pastRead(key),
    compact: (key) => this.#compact(key),
  };

  constructor(options: ClientLoopOptions) {
    this.#options = options;
    this.#client = options.client;
    this.#history = options.history;
    this.#prng = options.prng;
    this.#oracle = options.oracle;
  }

  /** Runs until the signal aborts. */
  async run(): Promise<void> {
    const { runtime, signal, report, pauseMs, burst = 1 } = this.#options;
    const periodMs = burst * pauseMs;
    while (!signal.aborted) {
      // All loops have their bursts at the same time, so that they contend.
      const waitMs =
        burst > 1
          ? periodMs - (runtime.now() % periodMs) + this.#prng.integer(0, 50)
          : this.#prng.integer(1, 2 * pauseMs);
      // A pause can take minutes. It rejects only when the signal aborts, which ends the loop.
      await Promise.allSettled([delay(runtime, waitMs, signal)]);
      for (let left = burst; left > 0 && !signal.aborted; left--) {
        await this.#operate().catch(report);
        if (left > 1) await delay(runtime, this.#prng.integer(1, 30));
      }
    }
  }

  #operate(): Promise<unknown> {
    const key = this.#options.keys.draw(this.#prng);
    let rest = this.#prng.integer(0, 100);
    for (const [name, share] of Object.entries(this.#options.mix)) {
      rest -= share;
      if (rest < 0) return this.#operations[name as OperationName](key);
    }
    throw new RangeError('the shares of a mix must add up to 100');
  }

  // Writes

  #put(key: string): Promise<unknown> {
    const number = this.#history.nextNumber();
    const value = markedValue(number, this.#valueBytes());
    const operation = this.#begin(number, { type: 'put', key, value: unpadded(value) });
    return this.#write(operation, (limits) => this.#client.put(key, value, limits));
  }

  #putShared(key: string): Promise<unknown> {
    const number = this.#history.nextNumber();
    const operation = this.#begin(number, { type: 'put', key, value: SHARED });
    const txn = { compares: [mark(key, number)], success: [op.put(key, SHARED)] };
    return this.#write(operation, (limits) => this.#client.txn(txn, limits));
  }

  /** Writes two keys in one transaction. The history has an operation for each key. */
  async #putPair(): Promise<void> {
    const [first, second] = PAIR;
    const number = this.#history.nextNumber();
    const value = markedValue(number, 0);
    const operation = this.#begin(number, { type: 'put', key: first, value });
    const twin = this.#history.begin(`${operation.process}'`, number, { type: 'put', key: second, value }, 'write');
    const txn = { compares: [mark(first, number)], success: [op.put(first, value), op.put(second, value)] };
    await this.#write(operation, (limits) => this.#client.txn(txn, limits));
    twin.outcome = operation.outcome;
  }

  #markedDelete(key: string): Promise<unknown> {
    const number = this.#history.nextNumber();
    const txn = { compares: [mark(key, number)], success: [op.delete(key)] };
    return this.#write(
      this.#begin(number, { type: 'delete', key }),
      (limits) => this.#client.txn(txn, limits),
      ({ results: [first] }) => first?.kind === 'delete' && first.deleted > 0,
    );
  }

  /** Deletes without a transaction, so the command cannot be identified in the log. */
  async #delete(key: string): Promise<void> {
    const operation = this.#begin(this.#history.nextNumber(), { type: 'delete', key }, 'unmarked');
    const result = await this.#attempt(operation, (limits) => this.#client.delete(key, limits));
    if (result !== undefined) this.#history.succeed(operation, result.deleted > 0);
  }

  /** Appends to the key's list if its revision is unchanged since the last read. */
  #append(key: string): Promise<void> {
    const known = this.#known.get(key);
    const before = valueOf(known) ?? '';
    if (before === SHARED) return this.#get(key);
    const number = this.#history.nextNumber();
    const value = markedValue(number, 0, before.length > LIST_MAX ? '' : before);
    return this.#compareAndSet(key, number, compare(key, 'mod', '=', known?.modRevision ?? 0), value);
  }

  /** Replaces the key's value if it is unchanged since the last read. */
  #replace(key: string): Promise<void> {
    const known = this.#known.get(key);
    const number = this.#history.nextNumber();
    const condition = known === undefined ? missing(key) : compare(key, 'value', '=', known.value);
    return this.#compareAndSet(key, number, condition, markedValue(number, this.#valueBytes()));
  }

  async #compareAndSet(key: string, number: number, condition: CompareSpec, value: string): Promise<void> {
    const callAt = this.#history.now();
    const txn = { compares: [mark(key, number), condition], success: [op.put(key, value)], failure: [op.get(key)] };
    const result = await this.#write(
      this.#begin(number, { type: 'cas', key, from: valueOf(this.#known.get(key)), to: unpadded(value) }),
      (limits) => this.#client.txn(txn, limits),
      ({ succeeded }) => succeeded,
    );
    const [first] = result?.results ?? [];
    if (first?.kind === 'put') this.#known.delete(key);
    // A failed transaction has read the current value.
    if (first?.kind === 'range') this.#addRead(key, first.kvs[0], callAt);
  }

  async #write<Result extends WriteResult>(
    operation: ClientOperation,
    send: Send<Result>,
    outputOf: (result: Result) => ClientOutput = () => null,
  ): Promise<Result | undefined> {
    const floors = this.#floors();
    const result = await this.#attempt(operation, send);
    if (result === undefined) return undefined;
    this.#history.succeed(operation, outputOf(result));
    this.#history.groups.set(operation.input.key, result.group);
    this.#oracle?.checkWrite(operation, result, floors);
    return result;
  }

  // Reads

  async #get(key: string): Promise<void> {
    const operation = this.#begin(this.#history.nextNumber(), { type: 'get', key }, 'read');
    const consistency = this.#prng.pick(CONSISTENCIES);
    const result = await this.#attempt(operation, async (limits) => ({
      pair: await this.#client.get(key, { ...limits, consistency }),
    }));
    if (result === undefined) return;
    this.#history.succeed(operation, valueOf(result.pair));
    this.#known.set(key, result.pair);
    this.#oracle?.checkPair(result.pair);
  }

  /** Reads a prefix. It counts as a linearizable read of each of its keys. */
  async #range(): Promise<void> {
    const { keys } = this.#options;
    const prefix = this.#prng.pick([PAIR_PREFIX, keys.prefix, keys.prefix]);
    const floors = this.#floors();
    const callAt = this.#history.now();
    const consistency = this.#prng.pick(CONSISTENCIES);
    const result = await this.#request((limits) => this.#client.range({ prefix }, { ...limits, consistency }));
    if (result === undefined) return;
    const byKey = new Map(result.kvs.map((pair) => [pair.keyText(), pair]));
    for (const key of prefix === PAIR_PREFIX ? PAIR : keys.all) this.#addRead(key, byKey.get(key), callAt);
    this.#oracle?.checkRange(prefix, result.kvs, result.revisions, floors);
  }

  /** A stale read may be arbitrarily old, but must show a complete revision. */
  async #staleRange(): Promise<void> {
    const prefix = this.#prng.pick([PAIR_PREFIX, this.#options.keys.prefix]);
    const result = await this.#request((limits) => this.#client.range({ prefix }, { ...limits, consistency: 'stale' }));
    if (result !== undefined) this.#oracle?.checkRange(prefix, result.kvs, result.revisions, 'stale');
  }

  /** Reads a key at a recent revision, which may have been compacted. */
  async #pastRead(key: string): Promise<void> {
    const current = this.#oracle?.currentRevision(key);
    if (current === undefined) return;
    const { group } = current;
    const revision = Math.max(1, current.revision - this.#prng.integer(0, 30));
    const result = await this.#request(
      async (limits) => ({ pair: await this.#client.get(key, { ...limits, revision }) }),
      ({ code }) => {
        if (code !== 'FutureRevision') return;
        violated('read-of-revision', `revision ${revision} of group ${group} was applied, but a read got ${code}`);
      },
    );
    if (result !== undefined) this.#oracle?.checkPastRead(key, { group, revision }, result.pair);
  }

  async #compact(key: string): Promise<void> {
    const current = this.#oracle?.currentRevision(key);
    if (current === undefined) return;
    const revision = current.revision - this.#prng.integer(0, 40);
    if (revision > 1) await this.#request((limits) => this.#client.compact({ group: current.group, revision }, limits));
  }

  /** Records a read that was part of another operation, which started at `callAt`. */
  #addRead(key: string, pair: KeyValuePair | undefined, callAt: number): void {
    this.#known.set(key, pair);
    this.#oracle?.checkPair(pair);
    this.#history.addRead(`${this.#options.process} ${key}`, key, pair, callAt);
  }

  // Requests

  #begin(number: number, input: ClientOperation['input'], kind: ClientOperation['kind'] = 'write'): ClientOperation {
    return this.#history.begin(this.#options.process, number, input, kind);
  }

  /** Sends the request of an operation. If it fails, records that and resolves to undefined. */
  #attempt<Result>(operation: ClientOperation, send: Send<Result>): Promise<Result | undefined> {
    return this.#request(send, (error) => {
      this.#history.fail(operation, error);
      if (error.outcome === 'unknown') this.#options.keys.indeterminate?.(operation.input.key);
    });
  }

  /** Sends a request with a random timeout, and sometimes aborts it. Resolves to undefined if it fails. */
  async #request<Result>(send: Send<Result>, onError?: (error: FlotillaError) => void): Promise<Result | undefined> {
    const { runtime, timeoutsMs } = this.#options;
    const abort = new AbortController();
    const timeoutMs = this.#prng.pick(timeoutsMs);
    const timer = this.#prng.chance(0.05)
      ? runtime.setTimer(this.#prng.integer(1, 500), () => abort.abort(new Error('aborted by the workload')))
      : undefined;
    try {
      return await send(timer === undefined ? { timeoutMs } : { timeoutMs, signal: abort.signal });
    } catch (error) {
      if (!isFlotillaError(error)) throw error;
      onError?.(error);
      return undefined;
    } finally {
      timer?.cancel();
    }
  }

  #floors(): Floors {
    return this.#oracle?.floors() ?? new Map();
  }

  #valueBytes(): number {
    return this.#prng.chance(0.01) ? LARGE_BYTES : this.#prng.integer(0, this.#options.valueBytes + 1);
  }
}
