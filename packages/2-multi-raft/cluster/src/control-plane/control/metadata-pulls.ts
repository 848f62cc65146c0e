import { METADATA_GROUP } from '@flotilla/routing';
import type { ControlContext } from './control-context.js';
import { METADATA_PULL } from './member-requests.js';

interface Versions {
  readonly topologyVersion: number;
  readonly routingVersion: number;
}

/** Options for `MetadataPulls`. */
export interface MetadataPullsOptions extends Pick<ControlContext, 'runtime' | 'view' | 'groups' | 'peers'> {
  /** How long a node with a replica of group 0 waits before it asks (ms): the replica usually catches up by itself. */
  readonly replicaWaitMs: number;
}

/**
 * Pulls the metadata from a peer whose heartbeat shows newer versions. This serves nodes without a replica of group 0,
 * and replicas that do not know its leader yet.
 */
export class MetadataPulls {
  readonly #options: MetadataPullsOptions;
  /** Versions that a peer has and this node lacks, and when it first saw them. */
  #behind: (Versions & { readonly sinceMs: number }) | undefined;
  #pulling = false;

  constructor(options: MetadataPullsOptions) {
    this.#options = options;
  }

  /** Handles the versions in a peer's heartbeat. */
  onHeartbeat(node: number, heard: Versions): void {
    const { runtime, groups, replicaWaitMs } = this.#options;
    if (this.#has(heard)) return;
    // Only catching up ends the wait. A node with the same versions may be just as far behind.
    if (this.#behind === undefined || this.#has(this.#behind)) this.#behind = { ...heard, sinceMs: runtime.now() };
    const patienceMs = groups.hasGroup(METADATA_GROUP) ? replicaWaitMs : 0;
    if (!this.#pulling && runtime.now() - this.#behind.sinceMs >= patienceMs) void this.#pull(node);
  }

  #has({ topologyVersion, routingVersion }: Versions): boolean {
    const { topology, routing } = this.#options.view.state;
    return topologyVersion <= topology.version && routingVersion <= routing.version;
  }

  async #pull(node: number): Promise<void> {
    const { view, peers } = this.#options;
    this.#pulling = true;
    try {
      view.offer(await peers.call(node, METADATA_PULL, undefined));
    } catch {
      // The next heartbeat asks again; the failure was reported as an event.
    }
    this.#pulling = false;
  }
}
