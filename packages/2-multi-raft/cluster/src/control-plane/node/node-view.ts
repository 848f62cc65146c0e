import { type ClusterTopology, groupOfVshard, type RoutingTable } from '@flotilla/routing';
import type { ReachableVoters } from '../../host/group/group-status.js';
import type { LifecycleListener, LifecycleState } from '../events/lifecycle.js';
import type { PendingSplit } from '../metadata/metadata-state.js';
import type { NodeLifecycle } from './node-lifecycle.js';

/** Where a group's leader is, as far as this node knows. */
export interface LeaderHint {
  readonly node: number;
  /** Undefined where the leader can only be reached over connections that it opens. */
  readonly address: string | undefined;
}

/** The part of a `ClusterNode` that says what it knows of itself and of its cluster. */
export abstract class NodeView {
  readonly #lifecycle: NodeLifecycle;

  /** @internal */
  protected constructor(lifecycle: NodeLifecycle) {
    this.#lifecycle = lifecycle;
  }

  // Identity

  /** 0 until the node has an id. */
  get nodeId(): number {
    return this.#lifecycle.nodeId;
  }

  /** 32 hexadecimal digits; undefined until the node belongs to a cluster. */
  get clusterId(): string | undefined {
    return this.#lifecycle.clusterId;
  }

  /** 16 hexadecimal digits, drawn at random when the data folder was formatted. */
  get incarnation(): string {
    return this.#lifecycle.incarnation;
  }

  /** The addresses that this node advertises, in canonical form and with resolved ports. */
  get addresses(): readonly string[] {
    return this.#lifecycle.addresses;
  }

  /** The addresses that this node listens on, in canonical form and with resolved ports. */
  get listening(): readonly string[] {
    return this.#lifecycle.listening;
  }

  /** The highest cluster epoch that this node has seen. */
  get epoch(): number {
    return this.#lifecycle.epoch.current();
  }

  get lifecycle(): LifecycleState {
    return this.#lifecycle.state;
  }

  /** Calls the listener after every transition, until the returned function is called. */
  watchLifecycle(listener: LifecycleListener): () => void {
    return this.#lifecycle.watch(listener);
  }

  /** Resolves once the node is ready. Rejects with the error that made it fail, Shutdown, or Aborted. */
  whenReady(signal?: AbortSignal): Promise<void> {
    return this.#lifecycle.whenReady(signal);
  }

  // Cluster metadata

  /** The nodes of the cluster, from group 0. Empty until this node belongs to a cluster. Immutable. */
  topology(): ClusterTopology {
    return this.#lifecycle.view.state.topology;
  }

  /** vShards and groups, from group 0. Immutable. */
  routing(): RoutingTable {
    return this.#lifecycle.view.state.routing;
  }

  /** Splits that have begun and not ended. A child serves its vShards before the routing names it. */
  pendingSplits(): readonly PendingSplit[] {
    return this.#lifecycle.view.state.splits;
  }

  /** Calls back after topology, routing, placement or level changed here, until the returned function is called. */
  watchMetadata(listener: () => void): () => void {
    return this.#lifecycle.view.watch(listener);
  }

  /** The leader of any group: from the local replica if there is one, and otherwise as last announced. */
  leaderHint(group: number): LeaderHint | undefined {
    const { member } = this.#lifecycle;
    const node = member?.control.leaders.leaderOf(group);
    return node === undefined ? undefined : { node, address: member?.peers.addressOf(node) };
  }

  /** How many voters a group has, and how many this node can reach, itself included. Undefined for an unknown group. */
  reachableVoters(group: number): ReachableVoters | undefined {
    return this.#lifecycle.member?.reachableVoters(group);
  }

  /** The slowest link that a commit of a group needs. Undefined if it needs none, or no quorum is connected. */
  quorumLink(group: number): { readonly bytesPerSecond: number; readonly roundTripMs: number } | undefined {
    const { links, member, nodeId } = this.#lifecycle;
    return links.slowestOfQuorum(
      member?.data.groups.set.get(group)?.confState.voters.filter((id) => id !== nodeId) ?? [],
    );
  }

  /** Whether the disk is full or hangs. Until that ends this node applies nothing new, and its peers do without it. */
  get isDiskStuck(): boolean {
    return this.#lifecycle.member?.data.isSilent ?? false;
  }

  /** The leader of the group that holds the vShard, from the live state of the group on this node. */
  leaderForVshard(vshard: number): number | undefined {
    const group = groupOfVshard(this.routing(), vshard);
    const groups = this.#lifecycle.member?.data.groups;
    return group === undefined || groups?.hasGroup(group) !== true ? undefined : groups.status(group).leader;
  }

  /**
   * Whether all members support this cluster level, so that its entries, formats and requests may be used. Once true,
   * it stays true. Never call it in a state machine's `apply`: replicas would diverge.
   */
  mayUse(level: number): boolean {
    return level <= this.#lifecycle.view.state.level;
  }

  /** The generation that a command must name to open its session in a group; 0 if this node knows none. */
  sessionGeneration(group: number): number {
    return this.#lifecycle.member?.generations.of(group) ?? 0;
  }
}
