import { type ClusterNode, type MetricFamily, servicesOf } from '@flotilla/cluster/internal';
import { type FlotillaError, shutdown } from '@flotilla/errors/internal';
import { isMovableKeyspace } from '@flotilla/protocol/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import type { Connection } from '@flotilla/transport';
import { mayReadMap } from '../access/connection-gate.js';
import { type AccessSources, EndpointAccess } from '../access/endpoint-access.js';
import { type HostBackups, NO_BACKUPS } from '../backup/host-backups.js';
import { MomentCoordinator } from '../backup/moment-coordinator.js';
import { MomentParticipant } from '../backup/moment-participant.js';
import { MomentPins } from '../backup/moment-pins.js';
import { Erasure } from '../erasure/erasure.js';
import type { KvGroups } from '../state-machine/kv-groups.js';
import { ClientConnection, type ClientServices } from './client-connection.js';
import { clientKindOf, ClientLimit } from './client-limit.js';
import { checkClientRelease } from './client-release.js';
import { DEFAULT_ENDPOINT_LIMITS, type EndpointContext, type EndpointLimits } from './endpoint-context.js';
import { type EndpointNode, withDefaults } from './endpoint-node.js';
import { ExpiryKeeper } from './expiry-keeper.js';
import { greetingFor } from './greeting.js';
import { GroupExports } from './group-exports.js';
import { DEFAULT_HISTORY_POLICY, HistoryCompactor, type HistoryPolicy } from './history-compactor.js';
import { HistoryReaders } from './history-readers.js';
import { LeaderCache } from './leader-cache.js';
import { LeaseKeeper } from './lease-keeper.js';
import { MemoryMonitor } from './memory-monitor.js';
import { Proposals } from './proposals.js';
import { Reads } from './reads.js';
import { groupNotFound, groupStopped } from './refusals.js';
import type { Relay } from './relay.js';
import { type KeyedRequests, serveLane } from './request-lane.js';
import { RequestMeter } from './request-meter.js';
import { gauge } from './store-metrics.js';
import { SessionTrimmer } from './session-trimmer.js';
import { TurnQueue } from './turn-queue.js';
import { WaitingClients } from './waiting-clients.js';
import { Watches } from './watches.js';

/** Connections that are sent events in one turn. Their writes take a few ms. */
const FAN_OUT_PER_TURN = 128;
/** Watches of many groups that start in one turn. Each may take some ms. */
const WATCH_STARTS_PER_TURN = 4;

export interface KvEndpointOptions {
  readonly node: EndpointNode;
  /** The instance that provides the node's state machines. */
  readonly groups: KvGroups;
  /** Default: the system's runtime. */
  readonly runtime?: Runtime;
  /** Overrides of the default limits. */
  readonly limits?: Partial<EndpointLimits>;
  /** Overrides of the default history policy, for the groups that this node leads. */
  readonly history?: Partial<HistoryPolicy>;
  /**
   * Bytes of memory that the data of this node may take. Above it, writes that add data are refused with QuotaExceeded.
   * A second limit follows from the memory of the process, if the runtime knows it. 0 disables both.
   */
  readonly quotaBytes?: number;
  /**
   * Once the live keys of this node take this many bytes, holders of tokens can add no more (default and 0: no limit).
   */
  readonly visitorQuotaBytes?: number | undefined;
  /**
   * Connections of clients over all listeners. Further ones get Overloaded (default: only the transports limit them).
   */
  readonly clientConnectionsMax?: number;
  /** Serves admin operations alone, for a node whose groups are not key-value stores (default false). */
  readonly adminOnly?: boolean;
  /** Fields that the host adds to the answer of `nodeStatus`, such as its process id; they must survive JSON. */
  readonly hostStatus?: () => Readonly<Record<string, unknown>>;
}

/** The counts of an endpoint, for metrics. */
export interface EndpointStats {
  readonly connections: number;
  /** Proposals without an outcome. */
  readonly proposals: number;
  /** Reads that wait for their read index. */
  readonly reads: number;
  /** Long range scans in progress. */
  readonly scans: number;
  readonly watches: number;
}

/** How often a stopping endpoint looks whether its requests have ended, in ms. */
const DRAIN_POLL_MS = 10;

/** What a gateway adds to an endpoint. */
interface GatewayParts extends AccessSources {
  /** Forwards for the clients that ask. */
  readonly relay?: Relay;
  readonly once?: KeyedRequests;
}

/**
 * Serves the key-value protocol on a node: writes, reads and watches. Redirects requests that belong to another node.
 */
export class KvEndpoint implements AsyncDisposable {
  readonly #services: ClientServices;
  readonly #connections = new Set<ClientConnection>();
  readonly #leases: LeaseKeeper;
  readonly #expiry: ExpiryKeeper;
  readonly #exports: GroupExports;
  readonly #participant: MomentParticipant;
  readonly #compactor: HistoryCompactor;
  readonly #erasure: Erasure;
  readonly #memory: MemoryMonitor;
  readonly #unobserve: () => void;
  readonly #stopCalls: () => void;
  #gateway: GatewayParts = {};
  #stopped = false;

  /** Starts serving at once. */
  constructor(options: KvEndpointOptions) {
    const { groups, runtime = systemRuntime } = options;
    const node = withDefaults(options.node);
    const services = servicesOf(options.node);
    const traffic = services?.keyspaceTraffic;
    const context: EndpointContext = {
      node,
      groups,
      adminOnly: options.adminOnly === true,
      runtime,
      limits: { ...DEFAULT_ENDPOINT_LIMITS, ...options.limits },
      leaders: new LeaderCache(node),
      readers: new HistoryReaders(runtime),
      meter: new RequestMeter(runtime),
      writeBudgetOf: (group) => services?.writeBudgetOf(group),
      countRequest: (group, keyspace, vshard) => {
        if (vshard !== undefined) node.countRequest(vshard);
        else if (isMovableKeyspace(keyspace)) traffic?.count(group, keyspace, runtime.now());
      },
    };
    this.#leases = new LeaseKeeper(context);
    this.#expiry = new ExpiryKeeper(context, this.#leases);
    const reads = new Reads(context, this.#leases, this.#expiry);
    const watches = new Watches(context);
    this.#compactor = new HistoryCompactor(context, watches, { ...DEFAULT_HISTORY_POLICY, ...options.history });
    const pins = new MomentPins(groups, runtime);
    this.#exports = new GroupExports(context, reads, this.#expiry, pins);
    this.#participant = new MomentParticipant(context, pins);
    this.#erasure = new Erasure(context);
    const sessions = new SessionTrimmer(context);
    groups.quota.visitors.limit = options.visitorQuotaBytes || Infinity;
    this.#memory = new MemoryMonitor(context, {
      quotaBytes: options.quotaBytes,
      hearsOtherQuotas: options.node.fullVoterOf !== undefined,
      counted: () => {
        this.#compactor.checkAll();
        sessions.check();
      },
    });
    const access = new EndpointAccess(runtime, () => this.#gateway);
    const relay = (): Relay | undefined => this.#gateway.relay;
    const lane = {
      ...context,
      relay,
      access,
      watches,
      once: () => this.#gateway.once,
      exports: this.#exports,
      erasure: this.#erasure,
      moments: new MomentCoordinator(context, this.#participant),
      hostStatus: options.hostStatus ?? (() => ({})),
      // The published options leave it out.
      backups: (options as { readonly hostBackups?: HostBackups }).hostBackups ?? NO_BACKUPS,
    };
    this.#services = {
      ...context,
      proposals: new Proposals(context, this.#expiry, sessions, this.#leases),
      reads,
      watches,
      access,
      relay,
      clientLimit: new ClientLimit(options.clientConnectionsMax ?? Infinity),
      waiting: new WaitingClients(runtime, context.limits.progressIntervalMs),
      fanOut: new TurnQueue(runtime, FAN_OUT_PER_TURN),
      watchStarts: new TurnQueue(runtime, WATCH_STARTS_PER_TURN),
      lane: (gate, body, signal) => serveLane(lane, gate, body, signal),
      closed: (connection) => this.#connections.delete(connection),
    };
    this.#unobserve = this.#observe();
    // Only Flotilla's own packages set a handler, and they pass a whole node.
    this.#stopCalls = groups.startCalls(options.node as ClusterNode, runtime);
    node.serveClients(
      (connection) => this.accept(connection),
      (remote, hello) => (mayReadMap(remote) && !this.#stopped ? greetingFor(hello, node, relay()) : undefined),
      (remote, hello) => {
        checkClientRelease(hello);
        this.#checkRoom(remote, hello);
      },
    );
  }

  /**
   * A refusal of the hello tells the client why, and costs no verification of a token.
   *
   * @throws {FlotillaError} Overloaded
   */
  #checkRoom(remote: Connection['remote'], hello: Uint8Array): void {
    const { clientLimit, access } = this.#services;
    const refusal = clientLimit.refusal(clientKindOf(remote, hello));
    if (refusal === undefined) return;
    access.refused(refusal, remote.address, undefined);
    throw refusal;
  }

  #observe(): () => void {
    const { node, groups, leaders, reads, watches } = this.#services;
    const forget = (group: number): void => {
      leaders.removed(group);
      this.#leases.removed(group);
      this.#expiry.removed(group);
      reads.forget(group);
      watches.endGroup(group, groupNotFound(group));
    };
    return node.observe({
      leaderChanged: (change) => {
        leaders.changed(change.group, change.leader);
        this.#leases.leaderChanged(change);
        this.#expiry.leaderChanged(change);
        watches.leaderChanged(change);
      },
      confChangeApplied: ({ group }) => {
        this.#leases.membersChanged(group);
        this.#expiry.membersChanged(group);
      },
      groupAdded: (group) => leaders.opened(group),
      groupReopened: (group) => {
        forget(group);
        leaders.opened(group);
      },
      groupRemoved: (group) => {
        forget(group);
        groups.drop(group);
      },
      groupStopped: (group, error) => watches.endGroup(group, groupStopped(group, error)),
    });
  }

  /** @internal A gateway needs a running endpoint, so its parts cannot come by the constructor. */
  attach(parts: GatewayParts): void {
    this.#gateway = { ...this.#gateway, ...parts };
    for (const connection of this.#connections) connection.announceRelay();
  }

  /** @internal For a replica whose writes are not kept, so that it must take no snapshot. */
  stopErasing(): void {
    this.#erasure.stop();
  }

  /** @internal */
  get access(): EndpointAccess {
    return this.#services.access;
  }

  /** @internal Serves a connection, also one that did not come through a listener. */
  accept(connection: Connection): void {
    if (this.#stopped) connection.destroy(nodeStopping());
    else this.#connections.add(new ClientConnection(connection, this.#services));
  }

  get stats(): EndpointStats {
    let watches = 0;
    for (const connection of this.#connections) watches += connection.watchCount;
    const { proposals, reads } = this.#services;
    const connections = this.#connections.size;
    return { connections, proposals: proposals.pending, reads: reads.pending, scans: reads.scans, watches };
  }

  /** The metrics of requests, clients and watches. */
  metrics(): readonly MetricFamily[] {
    const { connections, proposals, reads, scans, watches } = this.stats;
    return [
      ...this.#services.meter.metrics(),
      this.#services.access.metric(),
      gauge('flotilla_requests_in_flight', 'Requests of clients without an answer.', proposals + reads + scans),
      gauge('flotilla_clients', 'Connections of clients.', connections),
      gauge('flotilla_watches', 'Watches of clients.', watches),
    ];
  }

  /**
   * @internal Refuses new writes for certain, and resolves when the running ones have their results, or the signal
   * aborts. Without another server, a client could never learn what became of them.
   */
  async drain(signal: AbortSignal): Promise<void> {
    const { proposals, runtime } = this.#services;
    proposals.refuseNew(shutdown('this node is stopping; go to another one', { outcome: 'definite' }));
    while (proposals.pending > 0 && !signal.aborted) await delay(runtime, DRAIN_POLL_MS);
  }

  /** Ends watches with Shutdown, closes connections gracefully and refuses new ones. Idempotent. */
  async stop(): Promise<void> {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#unobserve();
    this.#stopCalls();
    this.#compactor.stop();
    this.#erasure.stop();
    this.#expiry.stop();
    const leasesStopped = this.#leases.stop();
    this.#exports.stop();
    this.#participant.stop();
    this.#memory.stop();
    this.#services.watches.endAll(nodeStopping());
    await Promise.all([leasesStopped, ...[...this.#connections].map((connection) => connection.close())]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}

/** The members of an endpoint that only other packages of Flotilla use. Its published type leaves them out. */
export function internalsOf(endpoint: KvEndpoint): EndpointInternals {
  return endpoint;
}

interface EndpointInternals {
  readonly access: EndpointAccess;
  attach(parts: GatewayParts): void;
  stopErasing(): void;
  accept(connection: Connection): void;
  drain(signal: AbortSignal): Promise<void>;
}

function nodeStopping(): FlotillaError {
  return shutdown('this node is stopping; go to another one');
}
