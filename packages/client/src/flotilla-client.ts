import type { FlotillaError } from '@flotilla/errors';
import { canonicalAddress } from '@flotilla/routing/internal';
import { type Command, putOperation, rangeOperation } from '@flotilla/kv/protocol';
import { groupOfKeyspace, vshardOfCommand } from '@flotilla/kv/internal/protocol';
import type { Runtime } from '@flotilla/runtime';
import { basicRuntime } from '@flotilla/runtime/system';
import type { AdminClient } from './admin/admin-api.js';
import { FlotillaAdmin } from './admin/flotilla-admin.js';
import type { KeyValueClient } from './client-api.js';
import { clientClosed, clientOverloaded } from './client-errors.js';
import { type ClientOptions, type ClientSettings, clientSettings } from './client-options.js';
import { ClusterView } from './cluster-view/cluster-view.js';
import { Coordination } from './coordination.js';
import { reachCluster } from './cluster-view/reach-cluster.js';
import { NodeLinks } from './connection/node-links.js';
import { readGet, readPut, readTxn } from './data/answers.js';
import { Caller, groupWide, keyDestination } from './data/call.js';
import { txnOperationOf } from './data/commands.js';
import { compact } from './data/compaction.js';
import { badArgument, type BytesLike, bytesOf } from './data/arguments.js';
import {
  type ClusterLayout,
  exportGroup,
  type ExportOptions,
  findReplicas,
  type GroupExportParts,
  type GroupPage,
  type GroupReplica,
} from './data/group-export.js';
import { type KeySelector, rangeOf } from './data/key-selector.js';
import {
  checkCall,
  DELETE_RULES,
  EXPORT_RULES,
  GET_RULES,
  PUT_RULES,
  REPLICA_RULES,
  TXN_RULES,
} from './data/option-rules.js';
import type { KeyValuePair } from './data/key-value-pair.js';
import { explainLargeTxn, RangeDelete } from './data/range-delete.js';
import { RangeReader } from './data/range-reader.js';
import type {
  CallOptions,
  CompactTarget,
  DeleteOptions,
  GetOptions,
  KeyCallOptions,
  PutOptions,
  RangeOptions,
  ScanOptions,
  TxnSpec,
} from './data/requests.js';
import type { DeleteResult, PutResult, RangeResult, TxnResult, WriteResult } from './data/results.js';
import { TxnBuilder } from './data/txn-builder.js';
import type { Lease, LeaseOptions, Leases } from './lease/lease-api.js';
import type {
  Contender,
  ContendersOptions,
  ElectOptions,
  Leader,
  Leadership,
  Lock,
  LockOptions,
  TryLockOptions,
} from './lock/lock-api.js';
import type { RegisterOptions, Registration } from './presence/kept-registration.js';
import type { LiveView } from './presence/live-pairs.js';
import { RequestEngine } from './request/request-engine.js';
import { KeyWatch } from './watch/key-watch.js';
import type { ConnectedWatch, WatchOptions } from './watch/watch-api.js';

interface ClientParts {
  readonly runtime: Runtime;
  readonly settings: ClientSettings;
  readonly links: NodeLinks;
  readonly view: ClusterView;
  readonly engine: RequestEngine;
  readonly endpoints: readonly string[];
}

/**
 * A client of the key-value store. It learns the groups and leaders from any node, routes each request, and retries
 * when that is safe. One client serves any number of concurrent calls, and sends those of a turn together.
 */
export class FlotillaClient implements KeyValueClient {
  readonly #admin: FlotillaAdmin;
  readonly #parts: ClientParts;
  readonly #caller: Caller;
  readonly #ranges: RangeReader;
  readonly #coordination: Coordination;
  readonly #watches = new Set<KeyWatch>();
  #exportWaitsFor: FlotillaError | undefined;
  #closing: Promise<void> | undefined;
  #closed = false;

  private constructor(parts: ClientParts) {
    const { engine, runtime, settings, view, links, endpoints } = parts;
    const { requestTimeoutMs, attemptTimeoutMs } = settings;
    this.#parts = parts;
    this.#admin = new FlotillaAdmin({
      links,
      runtime,
      endpoints,
      addresses: () => view.addresses(),
      requestTimeoutMs,
      attemptTimeoutMs,
    });
    this.#caller = new Caller(engine, runtime, requestTimeoutMs);
    this.#ranges = new RangeReader(view, this.#caller);
    this.#coordination = new Coordination(this, {
      caller: this.#caller,
      view,
      runtime,
      requestTimeoutMs,
      waitingFor: (group) => engine.waitingFor(group),
    });
    links.onClusterReplaced = () => {
      view.refresh();
      this.#coordination.clusterReplaced();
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
    const { runtime = basicRuntime, transports, closeTransports } = options;
    const endpoints = [...new Set(options.endpoints.map(canonicalAddress))];
    const links = new NodeLinks({
      transports,
      closeTransports,
      runtime,
      inFlightPerNodeMax: settings.limits.inFlightPerNodeMax,
      endpoints,
      changed: (link) => (link.isOpen ? engine.linkOpened(link) : view.linkLost()),
    });
    const { attemptTimeoutMs, connectTimeoutMs } = settings;
    const view = new ClusterView({ links, endpoints, runtime, attemptTimeoutMs, learned: () => engine.mapLearned() });
    const engine = new RequestEngine({ view, runtime, settings });
    const { signal } = options;
    try {
      await reachCluster({ view, links, endpoints, runtime, timeoutMs: connectTimeoutMs, signal });
    } catch (error) {
      await links.close(clientClosed('connecting', 'definite'));
      throw error;
    }
    view.keepFresh();
    return new FlotillaClient({ runtime, settings, links, view, engine, endpoints });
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
    return this.#coordination.waitingFor;
  }

  put(key: BytesLike, value: BytesLike, options?: PutOptions): Promise<PutResult> {
    return rejecting(() => {
      checkCall(options, PUT_RULES);
      const keyBytes = bytesOf(key, 'key');
      const keyspace = options?.keyspace ?? 0;
      const operation = putOperation(keyBytes, bytesOf(value, 'value'), options);
      const to = keyDestination(keyspace, keyBytes);
      return this.#caller.write('put', { keyspace, operation }, to, options, readPut);
    });
  }

  get(key: BytesLike, options?: GetOptions): Promise<KeyValuePair | undefined> {
    return rejecting(() => {
      checkCall(options, GET_RULES);
      const keyBytes = bytesOf(key, 'key');
      const keyspace = options?.keyspace ?? 0;
      const range = { key: keyBytes, end: undefined };
      const operation =
        options === undefined
          ? rangeOperation(range)
          : rangeOperation(range, {
              revision: options.revision ?? 0,
              keysOnly: options.keysOnly ?? false,
            });
      const to = keyDestination(keyspace, keyBytes);
      return this.#caller.read(
        'get',
        { keyspace, operation },
        to,
        options?.consistency ?? 'linearizable',
        options,
        readGet,
      );
    });
  }

  async delete(selector: KeySelector, options?: DeleteOptions): Promise<DeleteResult> {
    checkCall(options, DELETE_RULES);
    return new RangeDelete(this.#parts.view, this.#caller, rangeOf(selector), options ?? {}).run();
  }

  range(selector: KeySelector, options?: RangeOptions): Promise<RangeResult> {
    return this.#ranges.page(selector, options ?? {});
  }

  scan(selector: KeySelector, options?: ScanOptions): AsyncGenerator<KeyValuePair, void, undefined> {
    return this.#ranges.scan(selector, options ?? {});
  }

  txn(): TxnBuilder;
  txn(spec: TxnSpec, options?: KeyCallOptions): Promise<TxnResult>;
  txn(spec?: TxnSpec, options?: KeyCallOptions): TxnBuilder | Promise<TxnResult> {
    if (spec === undefined) return new TxnBuilder((built, given) => this.#txn(built, given));
    return this.#txn(spec, options);
  }

  #txn(spec: TxnSpec, options: KeyCallOptions | undefined): Promise<TxnResult> {
    return rejecting(() => {
      checkCall(options, TXN_RULES);
      const keyspace = options?.keyspace ?? 0;
      const command: Command = { keyspace, operation: txnOperationOf(spec, keyspace) };
      const pinned = groupOfKeyspace(keyspace);
      const vshard = vshardOfCommand(command);
      if (pinned === undefined && vshard === undefined) throw badArgument('txn', 'have an operation', spec);
      const to = pinned === undefined ? { vshard: vshard as number, group: 0 } : groupWide(pinned);
      return this.#caller.write<TxnResult>('txn', command, to, options, readTxn).catch(explainLargeTxn);
    });
  }

  compact(target: CompactTarget, options?: CallOptions): Promise<readonly WriteResult[]> {
    return compact(this.#caller, target, options);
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
    const { view, runtime, settings } = this.#parts;
    const waitsFor = (reason: FlotillaError | undefined): void => {
      this.#exportWaitsFor = reason;
    };
    return { view, runtime, ...settings, waitsFor };
  }

  watch(selector: KeySelector, options?: WatchOptions): ConnectedWatch {
    const { view, runtime, settings } = this.#parts;
    const { watchesMax, watchEventsMax, watchBytesMax } = settings.limits;
    if (this.#closed) throw clientClosed('a watch', 'definite');
    if (this.#watches.size >= watchesMax) throw clientOverloaded('watches of this client', watchesMax);
    const watch = new KeyWatch(
      {
        view,
        runtime,
        eventsMax: watchEventsMax,
        bytesMax: watchBytesMax,
        ended: (ended) => this.#watches.delete(ended),
      },
      selector,
      options ?? {},
    );
    this.#watches.add(watch);
    return watch;
  }

  /**
   * Waits for a lock and takes it, first come, first served. `await using lock = await client.lock('name')` releases it
   * at the end of the block.
   *
   * Rejects with Timeout after `timeoutMs`, with Aborted, or as `put` does.
   */
  lock(name: BytesLike, options?: LockOptions): Promise<Lock> {
    return this.#coordination.lock(name, options);
  }

  /** Takes a lock if it is free now; else resolves to undefined. */
  tryLock(name: BytesLike, options?: TryLockOptions): Promise<Lock | undefined> {
    return this.#coordination.tryLock(name, options);
  }

  /** Campaigns, and resolves when this client is the leader. Rejects as `lock` does. */
  elect(name: BytesLike, options?: ElectOptions): Promise<Leadership> {
    return this.#coordination.elect(name, options);
  }

  /** Yields the leader of an election, and each successor; undefined while there is none. */
  observe(name: BytesLike, options?: KeyCallOptions): AsyncIterable<Leader | undefined> {
    return this.#coordination.observe(name, options);
  }

  /** Reads who holds a lock or leads an election, and who waits, in order of arrival. */
  contenders(name: BytesLike, options?: ContendersOptions): Promise<readonly Contender[]> {
    return this.#coordination.contenders(name, options);
  }

  /** Writes a key that exists as long as this client is alive and connected, such as the address of a service. */
  register(key: BytesLike, value: BytesLike, options?: RegisterOptions): Promise<Registration> {
    return this.#coordination.register(key, value, options);
  }

  /** Follows a range of keys, such as registered services. Yields all its pairs, and again after each change. */
  follow(selector: KeySelector, options?: KeyCallOptions): LiveView {
    return this.#coordination.follow(selector, options);
  }

  /** Grants a lease and keeps it alive. Keys that are put with `{ lease: lease.id }` are deleted when it ends. */
  lease(options?: LeaseOptions): Promise<Lease> {
    return this.#coordination.lease(options);
  }

  /** Leases by their id. */
  get leases(): Leases {
    return this.#coordination;
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    const { engine, links, view } = this.#parts;
    await this.#coordination.close();
    this.#closed = true;
    view.close();
    for (const watch of this.#watches) watch.shutDown();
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
