import type { Connection } from '@flotilla/transport';
import { NodeAdmin } from './node/node-admin.js';
import type { NodeLifecycle } from './node/node-lifecycle.js';
import type { ClusterNodeOptions } from './node/node-options.js';
import { startNode } from './node/node-start.js';
import { registerClusterMetrics } from './observability/cluster-metrics.js';
import { MetricsRegistry } from './observability/metrics-registry.js';
import { type NodeStatus, nodeStatusOf } from './observability/node-report.js';
import { type ReadinessCheck, readinessChecks } from './observability/readiness.js';

/**
 * A node of a cluster: the groups that it holds, its view of the cluster, and the admin operations.
 *
 * Methods that need a group refuse with NotReady until the node belongs to a cluster, and with Shutdown after `stop`.
 */
export class ClusterNode extends NodeAdmin implements AsyncDisposable {
  readonly #lifecycle: NodeLifecycle;
  readonly #metrics = new MetricsRegistry();

  /** @internal With a tag, Vue does not wrap this object in a Proxy, through which private fields cannot be read. */
  get [Symbol.toStringTag](): string {
    return 'ClusterNode';
  }

  private constructor(lifecycle: NodeLifecycle) {
    super(lifecycle);
    this.#lifecycle = lifecycle;
    registerClusterMetrics(this.#metrics, lifecycle);
  }

  /**
   * Opens storage and listeners, then restarts, founds a cluster or joins one. Resolves once the node listens.
   * `whenReady` waits until it serves, and reports errors of log recovery. `stop` and a failed start close the given
   * storage and transports.
   *
   * @throws InvalidArgument, InvalidConfig, AddressInUse, StorageLocked, StorageCorrupt, StorageFailed,
   * IncompatibleVersion
   */
  static async start(options: ClusterNodeOptions): Promise<ClusterNode> {
    return new ClusterNode(await startNode(options));
  }

  /** @internal For member-access.ts and member-services.ts. */
  internals(): NodeLifecycle {
    return this.#lifecycle;
  }

  /**
   * Passes each client connection, unattached, to `accept` in the turn of its arrival. Otherwise it is refused.
   *
   * @param greeting Returns the bytes that this node's hello carries to a client that asks for them, if they fit
   * @param check Throws to refuse the hello of a client, which then gets the error
   */
  serveClients(
    accept: (connection: Connection) => void,
    greeting?: (remote: Connection['remote'], hello: Uint8Array) => Uint8Array | undefined,
    check?: (remote: Connection['remote'], hello: Uint8Array) => void,
  ): void {
    this.#lifecycle.serveClients(accept, greeting, check);
  }

  /** The status of this node. Works without a leader. */
  status(): NodeStatus {
    return nodeStatusOf(this.#lifecycle);
  }

  /** Named checks; the node is ready to serve when all are ok. */
  readiness(): readonly ReadinessCheck[] {
    return readinessChecks(this.#lifecycle);
  }

  /** The node's metrics. Their values are read during iteration. */
  get metrics(): MetricsRegistry {
    return this.#metrics;
  }

  /** Stops the node, and closes its storage and transports. Pending calls fail with Shutdown. Idempotent. */
  stop(): Promise<void> {
    return this.#lifecycle.stop();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}
