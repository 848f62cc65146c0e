import {
  type LeaderTransfer,
  type LedGroup,
  METADATA_GROUP,
  nodesInState,
  planLeaderTransfers,
  planLoadExchange,
} from '@flotilla/routing';
import type { Runtime, Timer } from '@flotilla/runtime';
import type { MetadataState } from '../metadata/metadata-state.js';
import type { KnownLeaders } from './known-leaders.js';
import type { MetadataAuthority } from '../metadata/metadata-group.js';
import { dataGroups } from '../placement/placement-step.js';
import type { ReplicaCommands } from '../placement/replica-commands.js';

/** Pace of the balancer (ms). */
export interface BalancerTiming {
  /** Between two looks, and after a transfer. */
  readonly intervalMs: number;
  /** Balancing pauses this long after any leader change, so that it does not interfere with a failover. */
  readonly quietMs: number;
  /** How long a group is left alone after a failed transfer. */
  readonly penaltyMs: number;
}

/** Options for a `LeaderBalancer`. */
export interface LeaderBalancerOptions {
  readonly runtime: Runtime;
  readonly nodeId: number;
  readonly timing: BalancerTiming;
  readonly metadata: MetadataAuthority;
  readonly leaders: Pick<KnownLeaders, 'leaderOf'>;
  /** Whether a node, this one included, is alive and about to stay. */
  readonly mayLead: (node: number) => boolean;
  readonly commands: Pick<ReplicaCommands, 'transferLeadership'>;
}

/** Maximum number of concurrent transfers. */
const TRANSFERS_MAX = 2;
/** A group whose leader moved by load keeps the new one for this long (ms). */
const LOAD_REST_MS = 300_000;
/** Time after a transfer until all nodes know the new leader (ms). */
const SETTLING_MS = 50;

/**
 * Spreads leadership of data groups evenly within one over the nodes that may lead, then takes busy groups off a node
 * that is asked for much more than others, and off nodes that are being drained, by a few transfers at a time, while
 * this node leads group 0. It waits until no group changed its leader for a while. A group that has none is left alone
 * and holds up no other.
 */
export class LeaderBalancer {
  readonly #options: LeaderBalancerOptions;
  readonly #underWay = new Set<number>();
  /** Until when a group is left alone because its transfer failed. */
  readonly #penalised = new Map<number, number>();
  /** Until when a group keeps a leader that it got by load. */
  readonly #resting = new Map<number, number>();
  #loads: ReadonlyMap<number, number> | undefined;
  #changedAtMs = 0;
  #timer: Timer | undefined;

  constructor(options: LeaderBalancerOptions) {
    this.#options = options;
  }

  start(): void {
    this.#changedAtMs = this.#options.runtime.now();
    this.#arm();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** A node connected or left, or the cluster changed otherwise. */
  changed(): void {
    this.#changedAtMs = this.#options.runtime.now();
  }

  /** A group got another leader. Changes that this balancer made do not delay it. */
  leaderChanged(group: number): void {
    if (!this.#underWay.has(group)) this.changed();
  }

  /**
   * What each data group asks of its leader now, in requests a second. It is good for one exchange of leaders, once
   * they are even in number.
   */
  weigh(loads: ReadonlyMap<number, number>): void {
    this.#loads = loads;
  }

  #arm(): void {
    this.#timer = this.#options.runtime.setTimer(this.#options.timing.intervalMs, () => {
      this.#arm();
      this.#look();
    });
  }

  #look(): void {
    const { runtime, timing, metadata } = this.#options;
    if (this.#timer === undefined || !metadata.acting || runtime.now() - this.#changedAtMs < timing.quietMs) return;
    this.#drainOwnMetadata();
    const eligible = this.#eligible();
    const groups = this.#groups();
    const movable = groups.filter((led) => this.#isMovable(led));
    const even = planLeaderTransfers(movable, { eligible, transfersMax: TRANSFERS_MAX - this.#underWay.size });
    const planned = even.length > 0 ? even : this.#byLoad(groups, eligible);
    for (const { group, from, to } of planned) if (!this.#underWay.has(group)) void this.#move(group, from, to);
  }

  /** A leader that must leave its group does not rest, since a move or drain waits for it. */
  #isMovable({ group, leader, voters }: LedGroup): boolean {
    const now = this.#options.runtime.now();
    const rests = voters.includes(leader) && (this.#resting.get(group) ?? 0) > now;
    return !rests && (this.#penalised.get(group) ?? 0) <= now;
  }

  #byLoad(groups: readonly LedGroup[], eligible: ReadonlySet<number>): readonly LeaderTransfer[] {
    const loads = this.#loads;
    if (loads === undefined || this.#underWay.size > 0) return [];
    this.#loads = undefined;
    const pieces = groups.map(({ group, leader, voters }) => ({
      group,
      node: leader,
      load: loads.get(group) ?? 0,
      mayGoTo: (node: number) => this.#isMovable({ group, leader, voters }) && voters.includes(node),
    }));
    const transfers = planLoadExchange(pieces, eligible);
    const restsUntilMs = this.#options.runtime.now() + LOAD_REST_MS;
    for (const { group } of transfers) this.#resting.set(group, restsUntilMs);
    return transfers;
  }

  #groups(): LedGroup[] {
    const { state } = this.#options.metadata;
    return dataGroups(state).map((group) => ({
      group,
      leader: this.#options.leaders.leaderOf(group) ?? 0,
      voters: stayingVoters(state, group),
    }));
  }

  #eligible(): Set<number> {
    const { mayLead, metadata } = this.#options;
    const active = nodesInState(metadata.state.topology, 'active').map((node) => node.id);
    return new Set(active.filter(mayLead));
  }

  /** A drained node that leads group 0 itself gives that up too, last of all. */
  #drainOwnMetadata(): void {
    const { nodeId, metadata } = this.#options;
    const { topology, routing } = metadata.state;
    const placement = routing.groups.get(METADATA_GROUP);
    if (topology.nodes.get(nodeId)?.state !== 'draining' || placement === undefined) return;
    const eligible = this.#eligible();
    const to = placement.voters.find((voter) => eligible.has(voter));
    if (to !== undefined && !this.#underWay.has(METADATA_GROUP)) void this.#move(METADATA_GROUP, nodeId, to);
  }

  async #move(group: number, from: number, to: number): Promise<void> {
    this.#underWay.add(group);
    try {
      await this.#options.commands.transferLeadership(from, group, to);
    } catch {
      this.#penalised.set(group, this.#options.runtime.now() + this.#options.timing.penaltyMs);
    }
    this.#options.runtime.setTimer(SETTLING_MS, () => {
      this.#underWay.delete(group);
      this.#look();
    });
  }
}

/** The voters that stay in the group, or all if none does. A leader cannot remove itself. */
function stayingVoters({ routing, targets }: MetadataState, group: number): readonly number[] {
  const voters = routing.groups.get(group)?.voters ?? [];
  const staying = voters.filter((voter) => targets.get(group)?.voters.includes(voter));
  return staying.length === 0 ? voters : staying;
}
