import { isFlotillaError } from '@flotilla/errors';
import { type ClusterTopology, type NodeInfo, nodesInState } from '@flotilla/routing';
import type { Runtime, Timer } from '@flotilla/runtime';
import type { MetadataState } from '../metadata/metadata-state.js';
import type { Peers } from '../peers.js';
import { DRAIN_CHANGES_LEVEL } from './drain-changes.js';
import type { MemberDecisions } from './member-decisions.js';
import type { MembershipEvent } from '../placement/membership-event.js';
import type { MetadataAuthority } from '../metadata/metadata-group.js';

/** Options for `StrayRemoval`. */
export interface StrayRemovalOptions {
  readonly runtime: Runtime;
  /** Interval between attempts to remove a stray (ms). */
  readonly intervalMs: number;
  /** How long a server has to come back with its disk before its newer node takes over (ms). */
  readonly graceMs: number;
  /** Whether a stray that votes is replaced. */
  readonly replacesVoters: boolean;
  readonly metadata: MetadataAuthority;
  readonly peers: Peers;
  readonly decisions: MemberDecisions;
  readonly onEvent: (event: MembershipEvent) => void;
}

interface Stray {
  /** The addresses that it had; empty if this node did not see it lose them. */
  readonly addresses: readonly string[];
  readonly sinceMs: number;
  isRefused: boolean;
}

/**
 * Takes strays out of the cluster while this node leads group 0. A server that starts without its disk joins as another
 * node at the same address. Its former node is then a stray: it has no address, and no process. If the server comes
 * back with its disk, the older node takes its address back, and the newer one is the stray.
 *
 * The node at the address replaces a stray that votes. That needs a quorum of each group, so no data is lost. Every
 * member sees how a stray lost its address. After a restart of all of them, a stray is known only by its name.
 */
export class StrayRemoval {
  readonly #options: StrayRemovalOptions;
  readonly #strays = new Map<number, Stray>();
  #timer: Timer | undefined;
  #stopped = false;

  constructor(options: StrayRemovalOptions) {
    this.#options = options;
  }

  /** Strays that will be taken out without anybody's help, as far as is known. */
  get due(): number[] {
    return [...this.#strays].flatMap(([node, stray]) =>
      !stray.isRefused && this.#successorOf(node, stray) !== undefined ? node : [],
    );
  }

  /**
   * Nodes that run in the place of a stray that votes. The server's own disk may only be mounted late: when it is back,
   * whatever was moved to such a node is lost.
   */
  get provisional(): number[] {
    const { topology } = this.#options.metadata.state;
    return [...this.#strays].flatMap(([node, { addresses }]) => {
      const info = topology.nodes.get(node);
      return info !== undefined && this.#votes(node) ? (ownerOf(topology, info, addresses) ?? []) : [];
    });
  }

  /** The cluster changed. */
  changed({ topology }: MetadataState, { topology: previous }: MetadataState): void {
    const sinceMs = this.#options.runtime.now();
    for (const node of topology.nodes.values()) {
      const { id, state } = node;
      if (node.addresses.length > 0 || state === 'draining' || state === 'decommissioned') this.#strays.delete(id);
      else if (!this.#strays.has(id)) {
        const addresses = previous.nodes.get(id)?.addresses ?? [];
        if (ownerOf(topology, node, addresses) !== undefined)
          this.#strays.set(id, { addresses, sinceMs, isRefused: false });
      }
    }
    if (this.#strays.size > 0) this.#arm();
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  #arm(): void {
    if (this.#stopped) return;
    this.#timer ??= this.#options.runtime.setTimer(this.#options.intervalMs, () => {
      this.#timer = undefined;
      void this.#look();
    });
  }

  async #look(): Promise<void> {
    const { runtime, graceMs, metadata, onEvent } = this.#options;
    for (const [node, stray] of this.#strays) {
      const owner = metadata.acting ? this.#successorOf(node, stray) : undefined;
      const isEmpty = owner !== undefined && owner < node && !this.#votes(node);
      if (owner === undefined || (!isEmpty && runtime.now() - stray.sinceMs < graceMs)) continue;
      try {
        await this.#takeOut(node, owner);
        onEvent({ name: 'member.stray_removed', node, owner });
      } catch (error) {
        // The next look tries again.
        stray.isRefused = isFlotillaError(error) && !['NotLeader', 'NotReady'].includes(error.code);
      }
    }
    if (this.#strays.size > 0) this.#arm();
  }

  async #takeOut(node: number, replacement: number): Promise<void> {
    const { decisions, metadata } = this.#options;
    const { level, topology } = metadata.state;
    // The server came back with its disk while the stray was replacing it.
    const isBack = replacement < node && topology.nodes.get(replacement)?.state === 'draining';
    if (isBack && level >= DRAIN_CHANGES_LEVEL) await decisions.decideHere({ kind: 'keep', node: replacement });
    if (this.#votes(node)) {
      try {
        await decisions.decideHere({ kind: 'replace', node, replacement });
        return;
      } catch (error) {
        // The server may have come back smaller: others can have room.
        if (!isFlotillaError(error, 'QuotaExceeded')) throw error;
      }
    }
    await decisions.decideHere({ kind: 'remove', node });
  }

  /** The running node that has taken over from a stray; undefined while the stray has to stay. */
  #successorOf(node: number, { addresses }: Stray): number | undefined {
    const { metadata, peers, replacesVoters } = this.#options;
    const { topology } = metadata.state;
    const info = topology.nodes.get(node);
    const isRunning = (id: number): boolean => id === peers.nodeId || peers.isAlive(id);
    const owner = info === undefined ? undefined : ownerOf(topology, info, addresses);
    if (owner === undefined || !isRunning(owner) || isRunning(node) || peers.isReachable(node)) return undefined;
    return replacesVoters || !this.#votes(node) ? owner : undefined;
  }

  #votes(node: number): boolean {
    return [...this.#options.metadata.state.routing.groups.values()].some(({ voters }) => voters.includes(node));
  }
}

/** The member that has the former addresses of a node, or else a newer server with the name of a voter. */
function ownerOf(topology: ClusterTopology, stray: NodeInfo, addresses: readonly string[]): number | undefined {
  const members = nodesInState(topology, 'joining', 'active', 'learner', 'draining').filter(
    (node) => node.addresses.length > 0,
  );
  const isNamesake = ({ id, name }: NodeInfo): boolean =>
    stray.voter && name !== undefined && name === stray.name && id > stray.id;
  const holder = members.find((node) => node.addresses.some((address) => addresses.includes(address)));
  return (holder ?? members.findLast(isNamesake))?.id;
}
