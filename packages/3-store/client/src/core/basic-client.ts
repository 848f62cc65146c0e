import { badArgument } from '@flotilla/errors/internal';
import type { BytesLike } from '../data/arguments.js';
import { KeyCalls } from '../data/key-calls.js';
import type { KeySelector } from '../data/key-selector.js';
import type { KeyValuePair } from '../data/key-value-pair.js';
import { RangeReader } from '../data/range-reader.js';
import type {
  DeleteOptions,
  GetOptions,
  NumberOptions,
  PutOptions,
  RangeOptions,
  ScanOptions,
  TxnSpec,
  WriteOptions,
} from '../data/requests.js';
import type { DeleteResult, NumberLike, PutResult, RangeResult, TxnResult } from '../data/results.js';
import { TxnBuilder } from '../data/txn-builder.js';
import { type FollowKeysOptions, LivePairs, type LiveView } from '../live/live-pairs.js';
import { watch } from '../watch/open-watch.js';
import type { ConnectedWatch, WatchOptions } from '../watch/watch-api.js';
import type { ClientCore } from './client-core.js';
import type { Scope } from './scope.js';

/** The calls of a `BasicClient`, which every client and every `Keyspace` has. */
export interface BasicCalls extends Omit<BasicClient, 'core'> {}

/**
 * A client that only reads, writes and watches keys. Its subclasses add locks, imports, exports and administration.
 * Browser tabs need none of those, so they use this class, which keeps their bundle small.
 */
export class BasicClient {
  readonly #core: ClientCore;
  readonly #keys: KeyCalls;

  /** @internal */
  constructor(core: ClientCore) {
    this.#core = core;
    this.#keys = new KeyCalls(core);
  }

  /** @internal */
  get core(): ClientCore {
    return this.#core;
  }

  /**
   * Writes a key of up to 4 KiB with a value of up to 1 MiB. Resolves once a majority has it on disk. It is retried
   * until `timeoutMs` (default 10 s), and applied at most once. The key loses its expiry or lease, unless `keepTtl` is
   * set. A condition that fails is not an error: `succeeded` is then false.
   *
   * @throws {FlotillaError} InvalidArgument, LimitExceeded, QuotaExceeded, PermissionDenied, LeaseExpired, Overloaded,
   * Timeout or Aborted. If the error's `outcome` is `unknown`, the write may still be applied.
   * @example
   * await db.put('session/7', 'ada', { ttlMs: 60_000 });
   * const { succeeded } = await db.put('name/ada', 'user 7', { ifMissing: true });
   */
  put(key: BytesLike, value: BytesLike, options?: PutOptions): Promise<PutResult> {
    return rejecting(() => this.#keys.put(key, value, options));
  }

  /** Lets a key expire `ttlMs` from now, or with Infinity never. Resolves to false if it does not exist. */
  expire(key: BytesLike, ttlMs: number, options?: WriteOptions): Promise<boolean> {
    return this.#keys.expire(key, ttlMs, options);
  }

  /**
   * Adds to the number in a key, exactly once, and resolves to the sum. A missing key counts as 0, and an existing one
   * keeps its expiry. Rejects with InvalidArgument if its value is not a number, or as `put` does.
   *
   * @example
   * const visits = await db.add('visits', 1);
   */
  add<N extends number | bigint>(key: BytesLike, value: N, options?: NumberOptions): Promise<NumberLike<N>> {
    return rejecting(() => this.#keys.number('add', key, value, options));
  }

  /** Lowers the number in a key to `value`, if it is higher or missing. Resolves to the result. */
  min<N extends number | bigint>(key: BytesLike, value: N, options?: NumberOptions): Promise<NumberLike<N>> {
    return rejecting(() => this.#keys.number('min', key, value, options));
  }

  /** Raises the number in a key to `value`, if it is lower or missing. Resolves to the result. */
  max<N extends number | bigint>(key: BytesLike, value: N, options?: NumberOptions): Promise<NumberLike<N>> {
    return rejecting(() => this.#keys.number('max', key, value, options));
  }

  /**
   * Reads a key, and resolves to undefined if it is missing or has expired. By default, the read shows every write that
   * was acknowledged before it began. With `consistency: 'stale'` it may be behind, but needs no majority.
   *
   * @throws {FlotillaError} InvalidArgument, PermissionDenied, Timeout (default: after 10 s) or Aborted. With
   * `revision`, also Compacted or FutureRevision.
   * @example
   * const name = (await db.get('user/7'))?.text();
   */
  get(key: BytesLike, options?: GetOptions): Promise<KeyValuePair | undefined> {
    return rejecting(() => this.#keys.get(key, options));
  }

  /**
   * Deletes a key, or a range of any size. A wide range spares locks and machines. Each group deletes up to 100,000
   * keys atomically, and more in steps. Rejects as `put` does; after a part, the outcome is `unknown`, and
   * `details.deleted` counts that part.
   *
   * @example
   * const { deleted } = await db.delete({ prefix: 'session/' });
   */
  delete(selector: KeySelector, options?: DeleteOptions): Promise<DeleteResult> {
    return this.#keys.delete(selector, options);
  }

  /**
   * Reads one page of a range: by default up to 1,000 pairs, in key order. While `more` is true, `cursor` gets the next
   * page. Groups are read at different moments, unless `atomic` is set. Rejects as `get` does, with CursorInvalid or
   * Compacted for a cursor, or with Conflict if writes to an atomic range never pause.
   *
   * @example
   * const { kvs, more, cursor } = await db.range({ prefix: 'user/' }, { limit: 50 });
   */
  range(selector: KeySelector, options?: RangeOptions): Promise<RangeResult> {
    return new RangeReader(this.#core).page(selector, options ?? {});
  }

  /**
   * Iterates over a range of any size in key order, with bounded memory. Only with `atomic` is it sure to show one
   * moment. The loop throws the errors of `range`.
   *
   * @example
   * for await (const pair of db.scan({ prefix: 'user/' })) console.log(pair.keyText(), pair.text());
   */
  scan(selector: KeySelector, options?: ScanOptions): AsyncGenerator<KeyValuePair, void, undefined> {
    return new RangeReader(this.#core).scan(selector, options ?? {});
  }

  /**
   * Begins a transaction, which `commit` runs as one step: `do` if all conditions hold, and `else` otherwise. Its keys
   * must be in one named keyspace, or share a hash tag such as `{cart:7}`. Otherwise `commit` rejects with
   * TxnSpansVShards. It is retried, and can fail, as `put` does.
   *
   * @example
   * const { succeeded } = await db.keyspace('bank').txn()
   *   .if(compare('ada', 'value', '>=', 30))
   *   .do(op.add('ada', -30), op.add('grace', 30))
   *   .commit();
   */
  txn(): TxnBuilder;
  /** Runs a transaction that is given as data. */
  txn(spec: TxnSpec, options?: WriteOptions): Promise<TxnResult>;
  txn(spec?: TxnSpec, options?: WriteOptions): TxnBuilder | Promise<TxnResult> {
    const commit = (built: TxnSpec, given?: WriteOptions): Promise<TxnResult> =>
      rejecting(() => this.#keys.txn(built, given));
    return spec === undefined ? new TxnBuilder(commit) : commit(spec, options);
  }

  /**
   * Yields the changes of a key or a range in batches, from when `started` resolves, or from a `cursor`. Each change
   * comes once, in the order of its group, also through broken connections and elections. It has no timeout.
   *
   * @throws {FlotillaError} InvalidArgument, or Overloaded beyond `watchesMax`. The loop throws Compacted if it has
   * fallen behind the history, or KeyspaceDropped, PermissionDenied, Unauthorized, WrongCluster or Aborted.
   * @example
   * for await (const { events } of db.watch({ prefix: 'order/' })) {
   *   for (const { type, kv } of events) console.log(type, kv.keyText());
   * }
   */
  watch(selector: KeySelector, options?: WatchOptions): ConnectedWatch {
    return watch(this.#core, selector, options ?? {});
  }

  /**
   * Follows a range of keys, such as registered services. Yields all its pairs, and again after each change. The groups
   * report their changes independently, so pairs of several groups may be from different moments. The result is
   * also a store for components, with `subscribe`.
   *
   * @example
   * for await (const workers of db.follow({ prefix: 'worker/' })) console.log([...workers.keys()]);
   */
  follow(selector: KeySelector, options: FollowKeysOptions = {}): LiveView {
    const pairs = new LivePairs({ ...this.#core.services.coordination, client: this }, selector, options);
    this.#core.checkKeyspaceOption(options);
    return pairs;
  }
}

/** The core of a client, also of one from another copy of this package. @throws {FlotillaError} InvalidArgument */
export function coreOf(client: BasicCalls): ClientCore {
  const core = (client as Partial<BasicClient> | undefined)?.core;
  if (core?.services === undefined) throw badArgument('client', 'be a client that connect has returned', client);
  return core;
}

/** As `inScope`, with only the basic calls. @throws {FlotillaError} InvalidArgument */
export function basicCallsIn(client: BasicCalls, scope: Scope): BasicCalls {
  return new BasicClient(coreOf(client).with(scope));
}

/** Turns a synchronous error into a rejection. */
function rejecting<T>(call: () => Promise<T>): Promise<T> {
  try {
    return call();
  } catch (error) {
    return Promise.reject(error);
  }
}
