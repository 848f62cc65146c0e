import { METADATA_GROUP } from '@flotilla/routing';
import type { Runtime } from '@flotilla/runtime';
import type { Peers } from '../liveness/peers.js';
import type { ClusterView } from '../metadata/cluster-view.js';
import type { GroupHost } from './group-host.js';
import { METADATA_PULL } from './membership-requests.js';

/** Options for `MetadataPulls`. */
export interface MetadataPullsOptions {
  readonly runtime: Runtime;
  readonly view: ClusterView;
  readonly groups: GroupHost;
  readonly peers: Peers;
  /** How long a node with a replica of group 0 waits before it asks (ms): the replica usually catches up by itself. */
  readonly replicaPatienceMs: number;
}

/**
 * Pulls the metadata from a peer whose heartbeat shows newer versions. This serves nodes without a replica of group 0,
 * and replicas that do not know its leader yet.
 */
export class MetadataPulls {
  readonly #options: MetadataPullsOptions;
  #behindSinceMs: number | undefined;
  #pulling = false;

  constructor(options: MetadataPullsOptions) {
    this.#options = options;
  }

  /** A heartbeat said which versions another node holds. */
  heard(node: number, topologyVersion: number, routingVersion: number): void {
    const { runtime, view, groups, replicaPatienceMs } = this.#options;
    const { topology, routing } = view.state;
    if (topologyVersion <= topology.version && routingVersion <= routing.version) {
      if (topologyVersion === topology.version && routingVersion === routing.version) this.#behindSinceMs = undefined;
      return;
    }
    this.#behindSinceMs ??= runtime.now();
    const patienceMs = groups.hasGroup(METADATA_GROUP) ? replicaPatienceMs : 0;
    if (!this.#pulling && runtime.now() - this.#behindSinceMs >= patienceMs) void this.#pull(node);
  }

  async #pull(node: number): Promise<void> {
    const { view, peers, runtime } = this.#options;
    this.#pulling = true;
    try {
      view.offer(await peers.call(node, METADATA_PULL, undefined));
      this.#behindSinceMs = undefined;
    } catch {
      // The next heartbeat retries. The failure was reported as an event.
      this.#behindSinceMs ??= runtime.now();
    }
    this.#pulling = false;
  }
}
