import { badArgument, isBytes } from '@flotilla/errors/internal';
import type { AdminClient } from '../admin/admin-api.js';
import type { KeyValueClient } from '../client-api.js';
import { compact } from '../data/compaction.js';
import { type BytesLike, losslessText } from '../data/arguments.js';
import { type JsonView, jsonView } from '../data/json-view.js';
import { KeyCalls } from '../data/key-calls.js';
import type { KeySelector } from '../data/key-selector.js';
import type { KeyValuePair } from '../data/key-value-pair.js';
import { RangeReader } from '../data/range-reader.js';
import type {
  CallOptions,
  CompactTarget,
  DeleteOptions,
  GetOptions,
  KeyCallOptions,
  NumberOptions,
  PutOptions,
  RangeOptions,
  ScanOptions,
  TxnSpec,
  WriteOptions,
} from '../data/requests.js';
import type { DeleteResult, NumberLike, PutResult, RangeResult, TxnResult, WriteResult } from '../data/results.js';
import type { StandardSchema } from '../data/standard-schema.js';
import { TxnBuilder } from '../data/txn-builder.js';
import type { Change, UpdateOptions } from '../data/update.js';
import { exportLines } from '../json-lines/export-lines.js';
import { importLines } from '../json-lines/import-lines.js';
import { importTarget } from '../json-lines/import-target.js';
import type { ExportLinesOptions, ImportCounts, ImportLinesOptions, LinesContext } from '../json-lines/lines-api.js';
import type { ImportSource } from '../json-lines/read-source.js';
import { keptLease, leasesIn } from '../lease/client-leases.js';
import type { Lease, LeaseOptions, Leases } from '../lease/lease-api.js';
import { type FollowKeysOptions, LivePairs, type LiveView } from '../live/live-pairs.js';
import { HeldLeadership, HeldLock } from '../lock/held-lock.js';
import type {
  Contender,
  ContendersOptions,
  ElectOptions,
  Leader,
  Leadership,
  LockCallback,
  LockNamesOptions,
  LockOptions,
  TryLockOptions,
} from '../lock/lock-api.js';
import { lockRequestOf } from '../lock/lock-queue.js';
import type { Lock } from '../lock/lock.js';
import { observeLeader, OBSERVING, readContenders, readLockNames } from '../lock/queue-readers.js';
import { KeptRegistration, type RegisterOptions, type Registration } from '../presence/kept-registration.js';
import { watch } from '../watch/open-watch.js';
import type { ConnectedWatch, WatchOptions } from '../watch/watch-api.js';
import type { ClientCore } from './client-core.js';
import type { Scope } from './scope.js';

/**
 * A client that is bound to one named keyspace. All its keys are in one group, so a transaction can use any of them,
 * and an atomic range costs nothing. Its calls take no `keyspace` option.
 *
 * A `FlotillaClient` fits wherever a `Keyspace` is expected, and a `Keyspace` wherever a `KeyValueClient` is.
 */
export interface Keyspace extends Omit<ScopedClient, 'core'> {}

/** The calls on keys, locks and leases, in the scope of a core. */
export class ScopedClient implements KeyValueClient {
  readonly #core: ClientCore;
  readonly #keys: KeyCalls;
  #leases: Leases | undefined;

  /** @internal */
  constructor(core: ClientCore) {
    this.#core = core;
    this.#keys = new KeyCalls(core);
  }

  /** @internal */
  get core(): ClientCore {
    return this.#core;
  }

  /** The calls of operators: status, members, token keys and revocations. */
  get admin(): AdminClient {
    return this.#core.services.parts.admin;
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
   * Reads a key, and writes the result of `change` unless the key was written in between; then it tries again. Keeps
   * the key's expiry or lease. Resolves to the pair that is stored. Rejects with Conflict after `attemptsMax` attempts
   * (default 100), with what `change` throws, or as `put` does.
   *
   * @example
   * await db.update('title', (pair) => pair?.text().toUpperCase());
   */
  update(key: BytesLike, change: Change, options?: UpdateOptions): Promise<KeyValuePair | undefined> {
    return this.#core.services.updates.run(this.#core, key, change, options);
  }

  /**
   * A view that reads and writes values as JSON. A schema, such as one of Zod, validates each write and read.
   *
   * @example
   * const user = await db.json<{ name: string }>().get('user/7');
   */
  json<T = unknown, Input = T>(schema?: StandardSchema<Input, T>): JsonView<T, Input> {
    return jsonView(this, schema, this.#core.scope.keyspace);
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

  /** Drops history, so that reads and watches of older revisions fail. Servers also do this by themselves. */
  compact(target: CompactTarget, options?: CallOptions): Promise<readonly WriteResult[]> {
    return compact(this.#core, target, options);
  }

  /** Reads keys as JSON lines, each with its line break. Keys with a lease are left out. */
  exportLines(
    selector: KeySelector = { prefix: '' },
    options: ExportLinesOptions = {},
  ): AsyncGenerator<string, void, undefined> {
    return exportLines(this.#linesContext, selector, options);
  }

  /**
   * Writes the keys of JSON lines, or of etcd's JSON output. A source that can be read twice is checked whole first. If
   * the call fails after a part, its outcome is `unknown`, and the error says how far it came.
   */
  importLines(source: ImportSource, options: ImportLinesOptions = {}): Promise<ImportCounts> {
    return importLines(this.#linesContext, source, options);
  }

  get #linesContext(): LinesContext {
    const { services, scope } = this.#core;
    const open = (keyspace: string | number): Keyspace => inScope(this, { keyspace });
    const store = typeof scope.keyspace === 'string' ? importTarget(this.#core, scope.keyspace, open) : this;
    const named: LinesContext['named'] = {
      open: (name) => importTarget(this.#core, name, open),
      list: (call) => services.named.names(call),
    };
    const { runtime, settings } = services.parts;
    const reachesAll = (scope.keyspace ?? 0) === 0 && scope.principal === undefined;
    return {
      store,
      leaseCalls: services.coordination.calls,
      keyspace: scope.keyspace,
      runtime,
      limits: settings.limits,
      named: reachesAll ? named : undefined,
    };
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
   * Waits for a lock and takes it, first come, first served. It is held until `release`, or the end of an `await
   * using`. If this process dies, it is free after `ttlMs` (default 10 s). Its `signal` aborts when it is lost. Rejects
   * with Timeout after `timeoutMs` (default: none), or as `put` does.
   */
  lock(name: BytesLike, options?: LockOptions): Promise<Lock>;
  /**
   * Runs a callback under a lock, and releases the lock however the callback ends. Resolves to its result.
   *
   * @example
   * await db.lock('report', (lock) => db.put('report/title', 'draft', { lock }));
   */
  lock<T>(name: BytesLike, callback: LockCallback<T>): Promise<T>;
  /** Runs a callback under a lock that is taken with these options. */
  lock<T>(name: BytesLike, options: LockOptions | undefined, callback: LockCallback<T>): Promise<T>;
  lock<T>(name: BytesLike, second?: LockOptions | LockCallback<T>, third?: LockCallback<T>): Promise<Lock | T> {
    return this.#core.services.locks.lock(this.#core, name, second, third);
  }

  /** Takes a lock if it is free now; else resolves to undefined. */
  async tryLock(name: BytesLike, options: TryLockOptions = {}): Promise<Lock | undefined> {
    const entry = await this.#core.services.locks.tryOnce(this.#core, name, options);
    return entry === undefined ? undefined : new HeldLock(entry);
  }

  /** Campaigns, and resolves when this client is the leader. Rejects as `lock` does. */
  async elect(name: BytesLike, options: ElectOptions = {}): Promise<Leadership> {
    const { locks, coordination } = this.#core.services;
    return new HeldLeadership(await locks.wait(this.#core, 'elect', name, options), coordination.client);
  }

  /** Yields the leader of an election, and each successor; undefined while there is none. */
  observe(name: BytesLike, options: KeyCallOptions = {}): AsyncIterable<Leader | undefined> {
    const { keys } = lockRequestOf('elect', name, options);
    return this.#core.iterate({
      name: OBSERVING,
      options,
      waits: true,
      open: (scoped) => observeLeader(this.#core.services.coordination, keys, scoped),
    });
  }

  /** Reads who holds a lock or leads an election, and who waits, in order of arrival. */
  contenders(name: BytesLike, options: ContendersOptions = {}): Promise<readonly Contender[]> {
    return readContenders(this, name, options);
  }

  /**
   * Yields the names of the locks that are held. Like `scan`, it may read the groups at different moments.
   *
   * @example
   * for await (const name of db.lockNames({ prefix: 'job/' })) console.log(name, await db.contenders(name));
   */
  lockNames(options: LockNamesOptions = {}): AsyncGenerator<string, void, undefined> {
    const own = isBytes(options?.prefix) ? { ...options, prefix: new Uint8Array(options.prefix) } : options;
    return textsOf(readLockNames(this, own));
  }

  /** Writes a key that exists as long as this client is alive and connected, such as the address of a service. */
  register(key: BytesLike, value: BytesLike, options: RegisterOptions = {}): Promise<Registration> {
    return KeptRegistration.start(this.#core, key, value, options);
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
    const { long, outage, runtime } = this.#core.services.coordination;
    const pairs = new LivePairs({ long, outage, runtime, client: this }, selector, options);
    this.#core.checkKeyspaceOption(options);
    return pairs;
  }

  /** Grants a lease and keeps it alive. Keys that are put with `{ lease: lease.id }` are deleted when it ends. */
  lease(options: LeaseOptions = {}): Promise<Lease> {
    return keptLease(this.#core, this.#core.services.coordination, options);
  }

  /** Leases by their id. */
  get leases(): Leases {
    return (this.#leases ??= leasesIn(this.#core, this.#core.services.coordination.calls));
  }

  /** A keyspace needs no closing, and this leaves its client open. Calls, watches and locks end with that client. */
  close(): Promise<void> {
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** The core of a client, also of one from another copy of this package. @throws {FlotillaError} InvalidArgument */
export function coreOf(client: Keyspace): ClientCore {
  const core = (client as Partial<ScopedClient> | undefined)?.core;
  if (core?.services === undefined) throw badArgument('client', 'be a client that connect has returned', client);
  return core;
}

/** A view of a client in another scope. @throws {FlotillaError} InvalidArgument */
export function inScope(client: Keyspace, scope: Scope): Keyspace {
  return new ScopedClient(coreOf(client).with(scope));
}

/** Cheaper than `keyspaces.list`, which counts all keys. */
export function keyspaceNames(client: Keyspace, call: CallOptions = {}): Promise<string[]> {
  return coreOf(client).services.named.names(call);
}

/** Turns a synchronous error into a rejection. */
function rejecting<T>(call: () => Promise<T>): Promise<T> {
  try {
    return call();
  } catch (error) {
    return Promise.reject(error);
  }
}

async function* textsOf(names: AsyncIterable<Uint8Array>): AsyncGenerator<string, void, undefined> {
  for await (const name of names) yield losslessText(name);
}
