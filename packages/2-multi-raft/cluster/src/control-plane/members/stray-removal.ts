import { isFlotillaError } from '@flotilla/errors';
import { type ClusterTopology, type NodeInfo, nodesInState } from '@flotilla/routing/internal';
import type { ControlContext } from '../control/control-context.js';
import type { Pass } from '../control/reconcile-loop.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import type { MemberDecisions } from './member-decisions.js';

/** Election timeouts between two attempts to remove a stray. */
const INTERVAL_ELECTIONS = 6;
/** Election timeouts in which a server that started without its disk can return with it. */
const GRACE_ELECTIONS = 30;

interface Stray {
  /** The addresses that it had; empty if this node did not see it lose them. */
  readonly addresses: readonly string[];
  readonly sinceMs: number;
  isRefused: boolean;
  /** Whether its removal was refused because some of its replicas fit nowhere. */
  lacksSpace: boolean;
}

/**
 * Removes strays from the cluster while this node leads group 0. A server that starts without its disk joins as another
 * node at the same address. Its former node is then a stray: it has no address, and no process. If the server comes
 * back with its disk, the older node takes its address back, and the newer one is the stray.
 *
 * The node at the address replaces a stray that votes. That needs a quorum of each group, so no data is lost. Every
 * member sees how a stray lost its address. After a restart of all of them, a stray is known only by its name.
 */
export class StrayRemoval {
  readonly #context: ControlContext;
  readonly #decisions: MemberDecisions;
  readonly #spaceRanOut: () => void;
  readonly #strays = new Map<number, Stray>();
  #nextAttemptMs: number | undefined;

  /** @param spaceRanOut Called when a stray is added to `lackingSpace` */
  constructor(context: ControlContext, decisions: MemberDecisions, spaceRanOut: () => void) {
    this.#spaceRanOut = spaceRanOut;
    this.#context = context;
    this.#decisions = decisions;
    // Not left to the next pass: a sweep must never see a new node without the stray whose address it took.
    context.view.watch((state, previous) => this.#track(state, previous));
  }

  /** Strays that are expected to be removed automatically. */
  get due(): number[] {
    return [...this.#strays].flatMap(([node, stray]) =>
      !stray.isRefused && this.#successorOf(node, stray) !== undefined ? node : [],
    );
  }

  /**
   * Strays that cannot be removed for lack of space. A removal needs a place for every replica. So the rebalancer
   * treats these nodes as dead, and repairs the groups that do fit.
   */
  get lackingSpace(): number[] {
    return [...this.#strays].flatMap(([node, stray]) =>
      stray.lacksSpace && this.#successorOf(node, stray) !== undefined ? node : [],
    );
  }

  /**
   * Nodes that took the address of a voting stray. The server's own disk may only be mounted late, and data that was
   * moved to such a node would then be lost.
   */
  get provisional(): number[] {
    const { topology } = this.#context.metadata.state;
    return [...this.#strays].flatMap(([node, { addresses }]) => {
      const info = topology.nodes.get(node);
      return info !== undefined && this.#votes(node) ? (ownerOf(topology, info, addresses) ?? []) : [];
    });
  }

  reconcile(pass: Pass): void {
    if (this.#strays.size === 0 || pass.isRunning('remove')) {
      this.#nextAttemptMs = undefined;
      return;
    }
    this.#nextAttemptMs ??= pass.nowMs + INTERVAL_ELECTIONS * this.#context.config.electionTimeoutMs;
    if (!pass.isDue(this.#nextAttemptMs)) return;
    this.#nextAttemptMs = undefined;
    pass.start('remove', () => this.#removeExpired());
  }

  #track({ topology }: MetadataState, { topology: previous }: MetadataState): void {
    const sinceMs = this.#context.runtime.now();
    for (const node of topology.nodes.values()) {
      const { id, state } = node;
      if (node.addresses.length > 0 || state === 'draining' || state === 'decommissioned') this.#strays.delete(id);
      else if (!this.#strays.has(id)) {
        const addresses = previous.nodes.get(id)?.addresses ?? [];
        if (ownerOf(topology, node, addresses) !== undefined)
          this.#strays.set(id, { addresses, sinceMs, isRefused: false, lacksSpace: false });
      }
    }
  }

  async #removeExpired(): Promise<void> {
    const { runtime, config, metadata, onEvent } = this.#context;
    const graceMs = Math.min(GRACE_ELECTIONS * config.electionTimeoutMs, config.replaceDeadAfterMs || Infinity);
    for (const [node, stray] of this.#strays) {
      const owner = metadata.acting ? this.#successorOf(node, stray) : undefined;
      const isEmpty = owner !== undefined && owner < node && !this.#votes(node);
      if (owner === undefined || (!isEmpty && runtime.now() - stray.sinceMs < graceMs)) continue;
      try {
        await this.#remove(node, owner);
        onEvent({ name: 'member.stray_removed', node, owner });
      } catch (error) {
        // The next attempt tries again.
        stray.isRefused = isFlotillaError(error) && !['NotLeader', 'NotReady'].includes(error.code);
        if (stray.lacksSpace || !isFlotillaError(error, 'QuotaExceeded')) continue;
        stray.lacksSpace = true;
        this.#spaceRanOut();
      }
    }
  }

  async #remove(node: number, replacement: number): Promise<void> {
    const decisions = this.#decisions;
    const { topology } = this.#context.metadata.state;
    // The server came back with its disk while the stray was replacing it.
    const isBack = replacement < node && topology.nodes.get(replacement)?.state === 'draining';
    if (isBack) await decisions.decideHere({ kind: 'keep', node: replacement });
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
    const { metadata, peers, config } = this.#context;
    const { topology, cordonEnds } = metadata.state;
    if (cordonEnds.has(node)) return undefined;
    const info = topology.nodes.get(node);
    const owner = info === undefined ? undefined : ownerOf(topology, info, addresses);
    if (owner === undefined || !peers.isAlive(owner) || peers.isAlive(node) || peers.isReachable(node))
      return undefined;
    return config.replaceDeadAfterMs > 0 || !this.#votes(node) ? owner : undefined;
  }

  #votes(node: number): boolean {
    return [...this.#context.metadata.state.routing.groups.values()].some(({ voters }) => voters.includes(node));
  }
}

/** The member that has the former addresses of a node, or else a newer server with the name of a voter. */
function ownerOf(topology: ClusterTopology, stray: NodeInfo, addresses: readonly string[]): number | undefined {
  const members = nodesInState(topology, 'joining', 'active', 'learner', 'draining').filter(
    (node) => node.addresses.length > 0,
  );
  const hasSameName = ({ id, name }: NodeInfo): boolean =>
    stray.voter && name !== undefined && name === stray.name && id > stray.id;
  const holder = members.find((node) => node.addresses.some((address) => addresses.includes(address)));
  return (holder ?? members.findLast(hasSameName))?.id;
}
