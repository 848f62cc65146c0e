import { type GroupPlacement, nodesInState, votersMax } from '@flotilla/routing/internal';
import type { ControlContext } from '../control/control-context.js';
import type { Pass } from '../control/reconcile-loop.js';
import type { MetadataState } from '../metadata/metadata-state.js';

interface ThirdPlacesOptions extends Pick<ControlContext, 'config' | 'peers' | 'view' | 'groups'> {
  /** Whether this node was a member before this start. */
  readonly isRestart: boolean;
  /** The advertised addresses. */
  readonly addresses: readonly string[];
  /** Measures which groups this node has the space for. */
  readonly fittingGroups: () => Promise<readonly number[]>;
}

/** Election timeouts between two checks of whether the groups fit on this node. */
const CHECK_ELECTIONS = 4;
/** Election timeouts in which the expected moves must advance. `StrayRemoval` takes up to 36 to remove a stand-in. */
export const PATIENCE_ELECTIONS = 60;

/**
 * Finds the groups that survive no failure until this node votes in them. If this node were ready before, an operator
 * would stop one of the others. There are three kinds:
 *
 * - The group has two voters, because two of three seeds have founded the cluster.
 * - A stand-in votes in the group. A stand-in is the node that this server was while it ran without its disk.
 * - The group has one voter, and gets this node and a second one at once.
 */
export class ThirdPlaces {
  readonly #options: ThirdPlacesOptions;
  readonly #standIns = new Set<number>();
  /** The groups for which this node had no space at the last check. */
  #tooLarge: readonly number[] = [];
  #nextCheckMs = -Infinity;
  /** The number of groups that have a stand-in or one voter, and when it last changed or a copy was running. */
  #progress = { groups: 0, atMs: 0 };
  /** Whether their moves should have advanced. Only group 0's leader knows why they have not. */
  #isOverdue = false;

  constructor(options: ThirdPlacesOptions) {
    this.#options = options;
    this.#noteStandIns(options.view.state);
    options.view.watch((state) => this.#noteStandIns(state));
  }

  /** The groups that wait only for this node. One that does not fit here might wait for ever, and is left out. */
  get groups(): number[] {
    return [...this.#awaited(this.#withTwoVoters(), false), ...this.#awaited(this.#withStandIn(), this.#isOverdue)];
  }

  /** The groups with one voter. They also need a second newcomer, so readiness does not depend on them. */
  get growingGroups(): number[] {
    return this.#awaited(this.#withOneVoter(), this.#isOverdue);
  }

  /** The nodes that must run for this node to become a voter of a group. */
  partnersIn(group: number): number[] {
    const { routing, targets } = this.#options.view.state;
    const voters = routing.groups.get(group)?.voters ?? [];
    if (voters.length !== 1) return voters.filter((voter) => !this.#standIns.has(voter));
    return [...voters, ...(this.#isTarget(group) ? (targets.get(group)?.voters ?? []) : this.#votingMembers())];
  }

  /** Keeps the lists of groups up to date. A step calls it for as long as it waits for them. */
  check(pass: Pass): void {
    const { config, view, groups, fittingGroups } = this.#options;
    const expected = [...this.#withStandIn(), ...this.#withOneVoter()];
    const isCopying = expected.some((group) => {
      const replica = groups.set.get(group);
      return replica?.appliedIndex === 0 && replica.raw.leader !== 0;
    });
    if (expected.length !== this.#progress.groups || isCopying)
      this.#progress = { groups: expected.length, atMs: pass.nowMs };
    this.#isOverdue =
      expected.length > 0 && pass.isDue(this.#progress.atMs + PATIENCE_ELECTIONS * config.electionTimeoutMs);
    const vacant = [...this.#withTwoVoters(), ...expected];
    // A copy that is under way takes space twice.
    if (vacant.length === 0 || vacant.some((group) => this.#isTarget(group)) || !pass.isDue(this.#nextCheckMs)) return;
    this.#nextCheckMs = pass.nowMs + CHECK_ELECTIONS * config.electionTimeoutMs;
    pass.runAt(this.#nextCheckMs);
    pass.start('space', async () => {
      const before = view.state;
      const fitting = await fittingGroups();
      if (view.state === before) this.#tooLarge = vacant.filter((group) => !fitting.includes(group));
    });
  }

  /** A stand-in has joined later than this node, and holds its address until this node takes the address back. */
  #noteStandIns({ topology }: MetadataState): void {
    const { peers, addresses } = this.#options;
    if (topology.nodes.get(peers.nodeId)?.addresses.length !== 0) return;
    for (const node of topology.nodes.values())
      if (node.id > peers.nodeId && node.addresses.some((address) => addresses.includes(address)))
        this.#standIns.add(node.id);
  }

  #awaited(groups: readonly number[], isOverdue: boolean): number[] {
    return groups.filter((group) => !isOverdue && (this.#isTarget(group) || !this.#tooLarge.includes(group)));
  }

  #isTarget(group: number): boolean {
    const { view, peers } = this.#options;
    const voters = view.state.targets.get(group)?.voters ?? [];
    return voters.length > 2 && voters.includes(peers.nodeId);
  }

  #withTwoVoters(): number[] {
    const { targets, replicationFactor } = this.#options.view.state;
    if (!this.#isStaying()) return [];
    return this.#groupsOfOthers(({ group, voters }) => {
      if (voters.length !== 2 || voters.some((voter) => this.#standIns.has(voter))) return false;
      // The third place may be that of a member which has died.
      const isFree = targets.get(group)?.voters.length === 2 && votersMax(group, replicationFactor) > 2;
      return this.#isTarget(group) || (isFree && this.#getsPlaces());
    });
  }

  /** This node may be draining, since its stand-in was replacing it. The stand-in's removal takes that back. */
  #withStandIn(): number[] {
    const isStray = (voter: number): boolean => this.#standIns.has(voter) && !this.#options.peers.isAlive(voter);
    return this.#groupsOfOthers(({ voters }) => voters.some(isStray));
  }

  #withOneVoter(): number[] {
    const { view, isRestart } = this.#options;
    const { targets, replicationFactor } = view.state;
    if (replicationFactor < 3 || !this.#isStaying()) return [];
    // A restart changes nothing about a place that this node did not get when it joined.
    const expectsPlaces = !isRestart && this.#getsPlaces() && this.#votingMembers().length > 2;
    return this.#groupsOfOthers(({ group, voters }) => {
      const isFree = (targets.get(group)?.voters.length ?? 0) < 3;
      return voters.length === 1 && (this.#isTarget(group) || (isFree && expectsPlaces));
    });
  }

  /** The matching groups in which this node does not vote; none if it cannot begin to. */
  #groupsOfOthers(matches: (placement: GroupPlacement) => boolean): number[] {
    const { view, peers } = this.#options;
    const { routing, topology, movesPaused } = view.state;
    if (movesPaused || topology.nodes.get(peers.nodeId)?.voter !== true) return [];
    return [...routing.groups.values()].flatMap((placement) =>
      !placement.voters.includes(peers.nodeId) && matches(placement) ? placement.group : [],
    );
  }

  #isStaying(): boolean {
    const { view, peers } = this.#options;
    const state = view.state.topology.nodes.get(peers.nodeId)?.state;
    return state === 'active' || state === 'joining';
  }

  /** Only the rebalancer gives out a free place after a join, and only to a node that it can dial. */
  #getsPlaces(): boolean {
    return this.#votingMembers().includes(this.#options.peers.nodeId);
  }

  #votingMembers(): number[] {
    return nodesInState(this.#options.view.state.topology, 'active', 'joining').flatMap(({ id, voter, addresses }) =>
      voter && addresses.length > 0 ? id : [],
    );
  }
}
