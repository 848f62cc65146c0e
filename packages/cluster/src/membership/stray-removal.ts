import type { ClusterTopology } from '@flotilla/routing';
import type { Runtime, Timer } from '@flotilla/runtime';
import type { MetadataState } from '../metadata/metadata-state.js';
import type { Peers } from '../liveness/peers.js';
import type { MemberDecisions } from './member-decisions.js';
import type { MembershipEvent } from './membership-event.js';
import type { MetadataAuthority } from './metadata-group.js';

/** Options for `StrayRemoval`. */
export interface StrayRemovalOptions {
  readonly runtime: Runtime;
  /** Interval between attempts to remove a stray (ms). */
  readonly patienceMs: number;
  readonly metadata: MetadataAuthority;
  readonly peers: Peers;
  readonly decisions: MemberDecisions;
  readonly onEvent: (event: MembershipEvent) => void;
}

/**
 * Takes strays out of the cluster while this node leads group 0. A server that starts once without its disk joins as
 * another node at the same address. When it is back with its disk, the older node takes its address back, and the newer
 * one is a stray: it has no address, and no process.
 *
 * Only a node goes that votes in no group, so no data can be lost with it. Every member sees how a stray lost its
 * address; after a restart of all of them nobody knows, and the stray waits for `members remove`.
 */
export class StrayRemoval {
  readonly #options: StrayRemovalOptions;
  /** The node that has a stray's address, by the id of the stray. */
  readonly #strays = new Map<number, number>();
  #timer: Timer | undefined;
  #stopped = false;

  constructor(options: StrayRemovalOptions) {
    this.#options = options;
  }

  /** The cluster changed. */
  changed({ topology }: MetadataState, { topology: previous }: MetadataState): void {
    for (const [stray, owner] of displaced(topology, previous)) this.#strays.set(stray, owner);
    for (const stray of this.#strays.keys()) if (!isWithoutAddress(topology, stray)) this.#strays.delete(stray);
    if (this.#strays.size > 0) this.#arm();
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  #arm(): void {
    if (this.#stopped) return;
    this.#timer ??= this.#options.runtime.setTimer(this.#options.patienceMs, () => {
      this.#timer = undefined;
      void this.#look();
    });
  }

  async #look(): Promise<void> {
    const { metadata, peers, decisions, onEvent } = this.#options;
    for (const [node, owner] of this.#strays) {
      const groups = [...metadata.state.routing.groups.values()];
      if (!metadata.acting || peers.isReachable(node) || groups.some(({ voters }) => voters.includes(node))) continue;
      try {
        await decisions.decideHere({ kind: 'remove', node });
        this.#strays.delete(node);
        onEvent({ name: 'member.stray_removed', node, owner });
      } catch {
        // The next look tries again.
      }
    }
    if (this.#strays.size > 0) this.#arm();
  }
}

/** Nodes that lost their only addresses to an older node, each with that node. */
function displaced(topology: ClusterTopology, previous: ClusterTopology): [number, number][] {
  const pairs: [number, number][] = [];
  for (const { id, addresses } of previous.nodes.values()) {
    if (addresses.length === 0 || !isWithoutAddress(topology, id)) continue;
    const owner = [...topology.nodes.values()].find((node) => node.addresses.some((each) => addresses.includes(each)));
    if (owner !== undefined && owner.id < id) pairs.push([id, owner.id]);
  }
  return pairs;
}

function isWithoutAddress(topology: ClusterTopology, id: number): boolean {
  const node = topology.nodes.get(id);
  return node !== undefined && node.state !== 'decommissioned' && node.addresses.length === 0;
}
