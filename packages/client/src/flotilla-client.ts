import type { FlotillaError } from '@flotilla/errors';
import { rangeOperation } from '@flotilla/kv/protocol';
import { basicRuntime } from '@flotilla/runtime/system';
import type { AdminClient } from './admin/admin-api.js';
import { FlotillaAdmin } from './admin/flotilla-admin.js';
import type { KeyValueClient } from './client-api.js';
import { clientClosed, clientOverloaded } from './client-errors.js';
import { type ClientOptions, clientSettings } from './client-options.js';
import { type ClientContext, CLUSTER_VIEWS, ClusterView } from './cluster-view/cluster-view.js';
import { Coordination } from './coordination.js';
import { reachCluster } from './cluster-view/reach-cluster.js';
import { ClientToken } from './connection/client-token.js';
import { endpointAddress } from './connection/endpoint-address.js';
import { NodeLinks } from './connection/node-links.js';
import { readGet } from './data/answers.js';
import { Caller, COMMAND_CALLERS, keyDestination } from './data/call.js';
import { compact } from './data/compaction.js';
import { type BytesLike, bytesOf } from './data/arguments.js';
import {
  type ClusterLayout,
  exportGroup,
  type ExportOptions,
  findReplicas,
  type GroupExportParts,
  type GroupPage,
  type GroupReplica,
} from './data/group-export.js';
import { type JsonView, jsonView } from './data/json-view.js';
import type { KeySelector } from './data/key-selector.js';
import { checkCall, EXPORT_RULES, GET_RULES, REPLICA_RULES } from './data/option-rules.js';
import type { KeyValuePair } from './data/key-value-pair.js';
import { RangeReader } from './data/range-reader.js';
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
} from './data/requests.js';
import type { DeleteResult, NumberLike, PutResult, RangeResult, TxnResult, WriteResult } from './data/results.js';
import type { StandardSchema } from './data/standard-schema.js';
import { TxnBuilder } from './data/txn-builder.js';
import { type Change, type UpdateOptions, Updates } from './data/update.js';
import { Writes } from './data/writes.js';
import { exportLines } from './json-lines/export-lines.js';
import { importLines } from './json-lines/import-lines.js';
import type { ExportLinesOptions, ImportCounts, ImportLinesOptions, LinesContext } from './json-lines/lines-api.js';
import type { ImportSource } from './json-lines/read-source.js';
import { ClientKeyspaces } from './keyspace/client-keyspaces.js';
import type { Keyspace, Keyspaces } from './keyspace/keyspace-api.js';
import { ClientLeases, keptLease } from './lease/client-leases.js';
import type { Lease, LeaseOptions, Leases } from './lease/lease-api.js';
import { HeldLeadership, HeldLock } from './lock/held-lock.js';
import type {
  Contender,
  ContendersOptions,
  ElectOptions,
  Leader,
  Leadership,
  Lock,
  LockCallback,
  LockOptions,
  TryLockOptions,
} from './lock/lock-api.js';
import { LockQueue, lockRequestOf } from './lock/lock-queue.js';
import { observeLeader, readContenders } from './lock/queue-readers.js';
import type { ClientGate } from './on-behalf.js';
import { KeptRegistration, type RegisterOptions, type Registration } from './presence/kept-registration.js';
import { LivePairs, type LiveView } from './presence/live-pairs.js';
import { RequestEngine } from './request/request-engine.js';
import { KeyWatch } from './watch/key-watch.js';
import type { ConnectedWatch, WatchOptions } from './watch/watch-api.js';

export interface ClientParts extends ClientContext {
  readonly links: NodeLinks;
  readonly engine: RequestEngine;
  readonly endpoints: readonly string[];
  /** Set in a client that borrows all these parts from another. */
  readonly gate?: ClientGate;
}

/** The parts of each client, and the way to make another client of them. */
export const CLIENT_PARTS: WeakMap<object, readonly [ClientParts, (parts: ClientParts) => FlotillaClient]> =
  new WeakMap();

/**
 * A client of the key-value store. It learns the groups and leaders from any node, routes each request, and retries
 * when that is safe. One client serves any number of concurrent calls, and sends those of a turn together.
 */
export class FlotillaClient implements KeyValueClient {
  readonly #admin: FlotillaAdmin;
  readonly #parts: ClientParts;
  readonly #caller: Caller;
  readonly #ranges: RangeReader;
  readonly #writes: Writes;
  readonly #coordination: Coordination;
  readonly #locks: LockQueue;
  readonly #leases: Leases;
  readonly #updates: Updates;
  readonly #keyspaces: ClientKeyspaces;
  readonly #watches = new Set<KeyWatch>();
  #exportWaitsFor: FlotillaError | undefined;
  #closing: Promise<void> | undefined;
  #closed = false;

  private constructor(parts: ClientParts) {
    const { engine, runtime, settings, view, links, endpoints } = parts;
    this.#parts = parts;
    this.#admin = new FlotillaAdmin({ ...settings, links, runtime, endpoints, addresses: () => view.addresses() });
    this.#caller = new Caller(engine, runtime, settings.requestTimeoutMs, parts.gate);
    COMMAND_CALLERS.set(this, this.#caller);
    CLUSTER_VIEWS.set(this, view);
    this.#writes = new Writes(view, this.#caller);
    this.#coordination = new Coordination(this, parts, this.#caller, engine);
    const { long, outage } = this.#coordination;
    this.#ranges = new RangeReader({ ...parts, caller: this.#caller, long, outage: () => outage(0) });
    this.#locks = new LockQueue(this.#coordination);
    this.#leases = new ClientLeases(this.#coordination.calls);
    this.#updates = new Updates(this.#coordination, parts, this.#caller);
    this.#keyspaces = new ClientKeyspaces({ ...parts, client: this, coordination: this.#coordination }, this.#caller);
    if (parts.gate !== undefined) return;
    CLIENT_PARTS.set(this, [parts, (borrowed) => new FlotillaClient(borrowed)]);
    links.onClusterReplaced = () => {
      view.refresh();
      // It may have lost any lease, and given any lock to another client.
      this.#coordination.kept.loseAll('the cluster was restored or recovered');
    };
  }

  /**
   * Connects to a cluster. One reachable endpoint is enough.
   *
   * Rejects with InvalidConfig or InvalidArgument for bad options, with Unreachable after `connectTimeoutMs`, or with
   * Aborted. Rejects at once if all endpoints refuse permanently (WrongCluster, Unauthorized, IncompatibleVersion).
   */
  static async connect(options: ClientOptions): Promise<FlotillaClient> {
    const settings = clientSettings(options);
    const { runtime = basicRuntime, closeTransports } = options;
    const token =
      options.token === undefined ? undefined : new ClientToken(options.token, runtime, settings.connectTimeoutMs);
    const transports = options.transports.map((transport) => token?.presentedBy(transport) ?? transport);
    const endpoints = [...new Set(options.endpoints.map(endpointAddress))];
    const links = new NodeLinks({
      transports,
      closeTransports,
      runtime,
      inFlightPerNodeMax: settings.limits.inFlightPerNodeMax,
      endpoints,
      endpointsOnly: settings.hasToken,
      changed: (link) => (link.isOpen ? engine.linkOpened(link) : view.linkLost()),
    });
    const { attemptTimeoutMs } = settings;
    const view = new ClusterView({ links, endpoints, runtime, attemptTimeoutMs, learned: () => engine.mapLearned() });
    const engine = new RequestEngine({ view, runtime, settings });
    const parts = { runtime, settings, links, view, engine, endpoints };
    try {
      await reachCluster(parts, options.signal);
    } catch (error) {
      await links.close(clientClosed('connecting', 'definite'));
      throw error;
    }
    view.keepFresh();
    return new FlotillaClient(parts);
  }

  get admin(): AdminClient {
    return this.#admin;
  }

  /** The cluster that the client belongs to: 32 hexadecimal digits. */
  get clusterId(): string {
    return this.#parts.view.clusterId ?? '';
  }

  /** The number of pending calls. */
  get pending(): number {
    return this.#parts.engine.pending;
  }

  /**
   * Why the oldest pending call, or else a watch, is being retried, such as a group without a leader. Undefined if none
   * is. Calls retry until their timeout, and watches until they are closed.
   */
  get waitingFor(): FlotillaError | undefined {
    const callError = this.#parts.engine.waitingFor() ?? this.#admin.waitingFor ?? this.#exportWaitsFor;
    if (callError !== undefined) return callError;
    for (const { waitingFor } of this.#watches) if (waitingFor !== undefined) return waitingFor;
    return this.#coordination.deletions.waitingFor();
  }

  put(key: BytesLike, value: BytesLike, options?: PutOptions): Promise<PutResult> {
    return rejecting(() => this.#writes.put(key, value, options));
  }

  /** Lets a key expire `ttlMs` from now, or with Infinity never. Resolves to false if it does not exist. */
  expire(key: BytesLike, ttlMs: number, options?: WriteOptions): Promise<boolean> {
    return this.#writes.expire(key, ttlMs, options);
  }

  /**
   * Adds to the number in a key, exactly once, and resolves to the sum. A key that does not exist counts as 0. Rejects
   * with InvalidArgument if its value is not a number.
   */
  add<N extends number | bigint>(key: BytesLike, value: N, options?: NumberOptions): Promise<NumberLike<N>> {
    return rejecting(() => this.#writes.number('add', key, value, options));
  }

  /** Lowers the number in a key to `value`, if it is higher or missing. Resolves to the result. */
  min<N extends number | bigint>(key: BytesLike, value: N, options?: NumberOptions): Promise<NumberLike<N>> {
    return rejecting(() => this.#writes.number('min', key, value, options));
  }

  /** Raises the number in a key to `value`, if it is lower or missing. Resolves to the result. */
  max<N extends number | bigint>(key: BytesLike, value: N, options?: NumberOptions): Promise<NumberLike<N>> {
    return rejecting(() => this.#writes.number('max', key, value, options));
  }

  get(key: BytesLike, options?: GetOptions): Promise<KeyValuePair | undefined> {
    return rejecting(() => {
      checkCall(options, GET_RULES);
      const keyBytes = bytesOf(key, 'key');
      const keyspace = options?.keyspace ?? 0;
      const range = { key: keyBytes, end: undefined };
      const operation = rangeOperation(range, {
        revision: options?.revision ?? 0,
        keysOnly: options?.keysOnly ?? false,
        withTtl: options?.withTtl ?? false,
      });
      const to = keyDestination(keyspace, keyBytes);
      const consistency = options?.consistency ?? 'linearizable';
      return this.#caller.send(consistency, 'get', { keyspace, operation }, to, options, readGet);
    });
  }

  delete(selector: KeySelector, options?: DeleteOptions): Promise<DeleteResult> {
    return this.#writes.delete(selector, options);
  }

  /**
   * Reads a key, and writes the result of `change` unless the key was written in between; then it tries again. Keeps
   * the key's expiry or lease. Resolves to the pair that is stored.
   *
   * Rejects with Conflict after `attemptsMax` attempts, with what `change` throws, or as `put` does.
   */
  update(key: BytesLike, change: Change, options?: UpdateOptions): Promise<KeyValuePair | undefined> {
    return this.#updates.run(key, change, options);
  }

  /** A view that reads and writes values as JSON. A schema, such as one of Zod, validates each write and read. */
  json<T = unknown, Input = T>(schema?: StandardSchema<Input, T>): JsonView<T, Input> {
    return jsonView(this, schema);
  }

  range(selector: KeySelector, options?: RangeOptions): Promise<RangeResult> {
    return this.#ranges.page(selector, options ?? {});
  }

  scan(selector: KeySelector, options?: ScanOptions): AsyncGenerator<KeyValuePair, void, undefined> {
    return this.#ranges.scan(selector, options ?? {});
  }

  txn(): TxnBuilder;
  txn(spec: TxnSpec, options?: WriteOptions): Promise<TxnResult>;
  txn(spec?: TxnSpec, options?: WriteOptions): TxnBuilder | Promise<TxnResult> {
    if (spec === undefined) return new TxnBuilder((built, given) => this.#txn(built, given));
    return this.#txn(spec, options);
  }

  #txn(spec: TxnSpec, options: WriteOptions | undefined): Promise<TxnResult> {
    return rejecting(() => this.#writes.txn(spec, options));
  }

  compact(target: CompactTarget, options?: CallOptions): Promise<readonly WriteResult[]> {
    return compact(this.#caller, target, options);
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
    const named: LinesContext['named'] = {
      open: (name) => this.keyspace(name),
      list: (call) => this.#keyspaces.names(call),
    };
    return { store: this, runtime: this.#parts.runtime, limits: this.#parts.settings.limits, named };
  }

  /**
   * A client for one named keyspace, whose keys share a group: a transaction can use any of them. The first write, watch
   * or lock creates it. Until then it reads as empty.
   *
   * @throws {FlotillaError} InvalidArgument
   */
  keyspace(name: string): Keyspace {
    return this.#keyspaces.named(name);
  }

  /** Lists and drops named keyspaces. */
  get keyspaces(): Keyspaces {
    return this.#keyspaces;
  }

  /** The groups and their vShards, which a backup stores beside the data. */
  get layout(): ClusterLayout {
    const { view } = this.#parts;
    return { groups: view.dataGroups(), vshards: view.routing?.vshards ?? [] };
  }

  /** Reads the whole content of a data group at one revision, of all keyspaces, page by page. */
  exportGroup(group: number, options?: ExportOptions): AsyncGenerator<GroupPage, void, undefined> {
    checkCall(options, EXPORT_RULES);
    return exportGroup(this.#exportParts, group, options);
  }

  /** The progress of the nodes' replicas of these data groups, for a backup of a cluster that has lost its quorum. */
  findReplicas(groupsByNode: ReadonlyMap<number, readonly number[]>, options?: CallOptions): Promise<GroupReplica[]> {
    checkCall(options, REPLICA_RULES);
    return findReplicas(this.#exportParts, groupsByNode, options);
  }

  /** Like `exportGroup`, but reads the applied state of one replica. */
  exportReplica(replica: GroupReplica, options?: CallOptions): AsyncGenerator<GroupPage, void, undefined> {
    checkCall(options, REPLICA_RULES);
    return exportGroup(this.#exportParts, replica.group, { ...options, consistency: 'stale' }, replica);
  }

  get #exportParts(): GroupExportParts {
    return { ...this.#parts, waitsFor: (reason) => (this.#exportWaitsFor = reason) };
  }

  watch(selector: KeySelector, options?: WatchOptions): ConnectedWatch {
    const { watchesMax } = this.#parts.settings.limits;
    if (this.#closed) throw clientClosed('a watch', 'definite');
    if (this.#watches.size >= watchesMax) throw clientOverloaded('watches of this client', watchesMax);
    this.#parts.gate?.admitWatch(selector, options);
    const ended = (watch: KeyWatch): boolean => this.#watches.delete(watch);
    const watch = new KeyWatch({ ...this.#parts, ended }, selector, options ?? {});
    this.#watches.add(watch);
    return watch;
  }

  /**
   * Waits for a lock and takes it, first come, first served. `await using lock = await client.lock('name')` releases it
   * at the end of the block.
   *
   * Rejects with Timeout after `timeoutMs`, with Aborted, or as `put` does.
   */
  lock(name: BytesLike, options?: LockOptions): Promise<Lock>;
  /** Runs a callback under a lock, and releases the lock however the callback ends. Resolves to its result. */
  lock<T>(name: BytesLike, callback: LockCallback<T>): Promise<T>;
  lock<T>(name: BytesLike, options: LockOptions | undefined, callback: LockCallback<T>): Promise<T>;
  lock<T>(name: BytesLike, second?: LockOptions | LockCallback<T>, third?: LockCallback<T>): Promise<Lock | T> {
    return this.#locks.lock(name, second, third);
  }

  /** Takes a lock if it is free now; else resolves to undefined. */
  async tryLock(name: BytesLike, options: TryLockOptions = {}): Promise<Lock | undefined> {
    const entry = await this.#locks.tryOnce(name, options);
    return entry === undefined ? undefined : new HeldLock(entry);
  }

  /** Campaigns, and resolves when this client is the leader. Rejects as `lock` does. */
  async elect(name: BytesLike, options: ElectOptions = {}): Promise<Leadership> {
    return new HeldLeadership(await this.#locks.wait('elect', name, options), this);
  }

  /** Yields the leader of an election, and each successor; undefined while there is none. */
  observe(name: BytesLike, options: KeyCallOptions = {}): AsyncIterable<Leader | undefined> {
    return observeLeader(this.#coordination, lockRequestOf('elect', name, options).keys, options);
  }

  /** Reads who holds a lock or leads an election, and who waits, in order of arrival. */
  contenders(name: BytesLike, options: ContendersOptions = {}): Promise<readonly Contender[]> {
    return readContenders(this, name, options);
  }

  /** Writes a key that exists as long as this client is alive and connected, such as the address of a service. */
  register(key: BytesLike, value: BytesLike, options: RegisterOptions = {}): Promise<Registration> {
    return KeptRegistration.start(this.#coordination, key, value, options);
  }

  /**
   * Follows a range of keys, such as registered services. Yields all its pairs, and again after each change. The groups
   * report their changes independently, so pairs of several groups may be from different moments.
   */
  follow(selector: KeySelector, options: KeyCallOptions = {}): LiveView {
    return new LivePairs(this.#coordination, selector, options);
  }

  /** Grants a lease and keeps it alive. Keys that are put with `{ lease: lease.id }` are deleted when it ends. */
  lease(options: LeaseOptions = {}): Promise<Lease> {
    return keptLease(this.#coordination, options);
  }

  /** Leases by their id. */
  get leases(): Leases {
    return this.#leases;
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    const { engine, links, view } = this.#parts;
    await this.#coordination.close();
    this.#closed = true;
    for (const watch of this.#watches) watch.shutDown();
    if (this.#parts.gate !== undefined) return;
    view.close();
    engine.close();
    await links.close(clientClosed('sending', 'unknown'));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Turns a synchronous error into a rejection. */
function rejecting<T>(call: () => Promise<T>): Promise<T> {
  try {
    return call();
  } catch (error) {
    return Promise.reject(error);
  }
}
