import { FlotillaError } from '@flotilla/errors';
import { shutdown } from '@flotilla/errors/internal';
import type { MetricFamily } from '@flotilla/cluster';
import type { Runtime } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import type { Connection } from '@flotilla/transport';
import type { KvGroups } from '../state-machine/kv-groups.js';
import { ClientConnection, type ClientServices } from './client-connection.js';
import { DEFAULT_ENDPOINT_LIMITS, type EndpointLimits } from './endpoint-context.js';
import { type EndpointNode, withDefaults } from './endpoint-node.js';
import { GroupExports } from './group-exports.js';
import { DEFAULT_HISTORY_POLICY, HistoryCompactor, type HistoryPolicy } from './history-compactor.js';
import { HistoryReaders } from './history-readers.js';
import { LeaderCache } from './leader-cache.js';
import { LeaseKeeper } from './lease-keeper.js';
import { MemoryMonitor } from './memory-monitor.js';
import { Proposals } from './proposals.js';
import { Reads } from './reads.js';
import { groupNotFound } from './refusals.js';
import { serveLane } from './request-lane.js';
import { RequestMeter } from './request-meter.js';
import { gauge } from './store-metrics.js';
import { Watches } from './watches.js';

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

/**
 * Serves the key-value protocol on a node: writes, reads and watches. Redirects requests that belong to another node.
 */
export class KvEndpoint implements AsyncDisposable {
  readonly #options: KvEndpointOptions;
  readonly #services: ClientServices;
  readonly #connections = new Set<ClientConnection>();
  readonly #leaders: LeaderCache;
  readonly #leases: LeaseKeeper;
  readonly #meter: RequestMeter;
  readonly #proposals: Proposals;
  readonly #reads: Reads;
  readonly #watches: Watches;
  readonly #exports: GroupExports;
  readonly #compactor: HistoryCompactor;
  readonly #memory: MemoryMonitor;
  readonly #unobserve: () => void;
  #stopped = false;

  /** Starts serving at once. */
  constructor(options: KvEndpointOptions) {
    const { groups, runtime = systemRuntime } = options;
    const node = withDefaults(options.node);
    const limits: EndpointLimits = { ...DEFAULT_ENDPOINT_LIMITS, ...options.limits };
    this.#options = options;
    this.#leaders = new LeaderCache(node);
    groups.mayUseLeases = () => node.mayUse(2);
    this.#leases = new LeaseKeeper(node, groups, runtime);
    this.#meter = new RequestMeter(runtime);
    this.#proposals = new Proposals(node, this.#meter);
    const readers = new HistoryReaders(runtime);
    this.#reads = new Reads({
      node,
      groups,
      leaders: this.#leaders,
      leases: this.#leases,
      readers,
      runtime,
      limits,
      meter: this.#meter,
    });
    this.#watches = new Watches({ node, groups, leaders: this.#leaders, readers, runtime, limits });
    this.#compactor = new HistoryCompactor({
      node,
      groups,
      leaders: this.#leaders,
      watches: this.#watches,
      readers,
      runtime,
      policy: { ...DEFAULT_HISTORY_POLICY, ...options.history },
    });
    this.#exports = new GroupExports({ node, groups, runtime, limits, reads: this.#reads });
    const lane = {
      node,
      groups,
      watches: this.#watches,
      exports: this.#exports,
      runtime,
      hostStatus: options.hostStatus ?? (() => ({})),
    };
    this.#memory = new MemoryMonitor({
      node,
      groups,
      runtime,
      quotaBytes: options.quotaBytes,
      hearsOtherQuotas: options.node.fullVoterOf !== undefined,
      counted: () => this.#compactor.checkAll(),
    });
    this.#services = {
      proposals: this.#proposals,
      reads: this.#reads,
      watches: this.#watches,
      runtime,
      limits,
      lane: (body, signal) => serveLane(lane, body, signal),
      closed: (connection) => this.#connections.delete(connection),
    };
    this.#unobserve = this.#observe();
    node.serveClients((connection) => this.#accept(connection));
  }

  #observe(): () => void {
    const { node, groups } = this.#options;
    return node.observe({
      leaderChanged: (change) => {
        this.#leaders.changed(change);
        this.#leases.leaderChanged(change);
        this.#watches.leaderChanged(change);
      },
      confChangeApplied: ({ group }) => this.#leases.membersChanged(group),
      groupAdded: (group) => this.#leaders.opened(group),
      groupRemoved: (group) => {
        this.#leaders.removed(group);
        this.#leases.removed(group);
        this.#reads.forget(group);
        this.#watches.endGroup(group, groupNotFound(group));
        groups.drop(group);
      },
      groupStopped: (group, error) => {
        const reason = error.message;
        this.#watches.endGroup(
          group,
          new FlotillaError('GroupStopped', {
            message: `group ${group} stopped on this node: ${reason}`,
            details: { group, reason },
            cause: error,
          }),
        );
      },
    });
  }

  #accept(connection: Connection): void {
    if (this.#stopped) connection.destroy(nodeStopping());
    else this.#connections.add(new ClientConnection(connection, this.#services));
  }

  get stats(): EndpointStats {
    let watches = 0;
    for (const connection of this.#connections) watches += connection.watchCount;
    return {
      connections: this.#connections.size,
      proposals: this.#proposals.pending,
      reads: this.#reads.pending,
      scans: this.#reads.scans,
      watches,
    };
  }

  /** The metrics of requests, clients and watches. */
  metrics(): readonly MetricFamily[] {
    const { connections, proposals, reads, scans, watches } = this.stats;
    return [
      ...this.#meter.metrics(),
      gauge('flotilla_requests_in_flight', 'Requests of clients without an answer.', proposals + reads + scans),
      gauge('flotilla_clients', 'Connections of clients.', connections),
      gauge('flotilla_watches', 'Watches of clients.', watches),
    ];
  }

  /** Ends watches with Shutdown, closes connections gracefully and refuses new ones. Idempotent. */
  async stop(): Promise<void> {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#unobserve();
    this.#compactor.stop();
    const leasesStopped = this.#leases.stop();
    this.#exports.stop();
    this.#memory.stop();
    this.#watches.endAll(nodeStopping());
    await Promise.all([leasesStopped, ...[...this.#connections].map((connection) => connection.close())]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}

function nodeStopping(): FlotillaError {
  return shutdown('this node is stopping; go to another one');
}
