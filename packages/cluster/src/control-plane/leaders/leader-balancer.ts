import { type LeaderTransfer, type LedGroup, METADATA_GROUP, planLeaderTransfers } from '@flotilla/routing';
import { type LoadThresholds, nodesInState, planLoadExchange } from '@flotilla/routing/internal';
import type { Runtime } from '@flotilla/runtime';
import type { MetadataAuthority } from '../control/metadata-group.js';
import type { Change, Pass } from '../control/reconcile-loop.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { dataGroups } from '../placement/placement-plan.js';
import type { ReplicaCommands } from '../placement/replica-commands.js';
import type { KnownLeaders } from './known-leaders.js';
import type { LeaderPreference } from './leader-preference.js';

/** Options for a `LeaderBalancer`. */
export interface LeaderBalancerOptions {
  readonly runtime: Runtime;
  readonly nodeId: number;
  readonly electionTimeoutMs: number;
  readonly metadata: MetadataAuthority;
  readonly leaders: Pick<KnownLeaders, 'leaderOf'>;
  /** Whether a node, this one included, is alive and not about to stop. */
  readonly mayLead: (node: number) => boolean;
  readonly commands: Pick<ReplicaCommands, 'transferLeadership'>;
  readonly thresholds: LoadThresholds;
  /** Undefined: any voter may lead. */
  readonly preference?: LeaderPreference | undefined;
}

/** Maximum number of concurrent transfers. */
const TRANSFERS_MAX = 2;
/** Election timeouts that balancing pauses after a change in the cluster, so that it does not disturb a failover. */
const QUIET_ELECTIONS = 2;
/** Election timeouts that a group is left alone after a failed transfer. */
const BACKOFF_ELECTIONS = 10;
/** A group whose leader moved by load keeps the new one for this long (ms). */
const LOAD_COOLDOWN_MS = 300_000;
/** Time after a transfer until all nodes know the new leader (ms). */
const SETTLING_MS = 50;

/**
 * While this node leads group 0, spreads the leaders of data groups evenly over the nodes that may lead, which takes
 * them off draining nodes. Then it moves busy groups off a node with much more load than the others. It runs a few
 * transfers at a time, once the cluster has been quiet for a while. A group without a leader delays no other.
 */
export class LeaderBalancer {
  readonly #options: LeaderBalancerOptions;
  /** Groups with a transfer in progress, and when it counts as settled. */
  readonly #transferring = new Map<number, number>();
  /** Until when a group is left alone because its transfer failed. */
  readonly #backoffUntilMs = new Map<number, number>();
  /** Until when a group keeps a leader that it got by load. */
  readonly #cooldownUntilMs = new Map<number, number>();
  #loads: ReadonlyMap<number, number> | undefined;
  #quietFromMs: number | undefined;
  /** A plan reads every group, so it is made periodically and after a transfer, and not at each wake. */
  #nextPlanMs = -Infinity;

  constructor(options: LeaderBalancerOptions) {
    this.#options = options;
  }

  /** Takes the requests per second of each data group. They are used for one exchange, once the counts are even. */
  weigh(loads: ReadonlyMap<number, number>): void {
    this.#loads = loads;
  }

  reconcile(pass: Pass): void {
    const { metadata, electionTimeoutMs, preference } = this.#options;
    preference?.notice(pass.changes);
    if (this.#quietFromMs === undefined || pass.changes.some((change) => this.#disturbs(change))) {
      this.#quietFromMs = pass.nowMs + QUIET_ELECTIONS * electionTimeoutMs;
    }
    for (const [group, settledMs] of this.#transferring) {
      if (!pass.isDue(settledMs)) continue;
      this.#transferring.delete(group);
      preference?.moved(group);
      this.#nextPlanMs = pass.nowMs;
    }
    if (!metadata.acting || !pass.isDue(Math.max(this.#quietFromMs, this.#nextPlanMs))) return;
    this.#nextPlanMs = pass.nowMs + electionTimeoutMs;
    pass.runAt(this.#nextPlanMs);
    const eligible = this.#eligible();
    this.#start(pass, this.#planOwnHandover(eligible));
    if (preference?.learnLabels(pass, eligible) === false) return;
    for (const group of this.#transferring.keys()) preference?.moved(group);
    const groups = preference?.narrow(this.#groups(), eligible, pass.nowMs) ?? this.#groups();
    const movable = groups.filter((led) => this.#isMovable(led));
    const even = planLeaderTransfers(movable, { eligible, transfersMax: TRANSFERS_MAX - this.#transferring.size });
    this.#start(pass, even.length > 0 ? even : this.#planByLoad(groups, eligible));
  }

  /** The balancer's own transfers do not delay it, and neither does a node that never votes. */
  #disturbs(change: Change): boolean {
    if (change.kind === 'leader') return !this.#transferring.has(change.group);
    if (!('node' in change) || change.kind === 'peer-connected') return change.kind === 'metadata';
    return this.#options.metadata.state.topology.nodes.get(change.node)?.voter !== false;
  }

  /** A leader that must leave its group has no cooldown, since a move or drain waits for it. */
  #isMovable({ group, leader, voters }: LedGroup): boolean {
    const now = this.#options.runtime.now();
    const isCoolingDown = voters.includes(leader) && (this.#cooldownUntilMs.get(group) ?? 0) > now;
    return !isCoolingDown && (this.#backoffUntilMs.get(group) ?? 0) <= now;
  }

  #planByLoad(groups: readonly LedGroup[], eligible: ReadonlySet<number>): readonly LeaderTransfer[] {
    const loads = this.#loads;
    if (loads === undefined || this.#transferring.size > 0) return [];
    this.#loads = undefined;
    const pieces = groups.map(({ group, leader, voters }) => ({
      group,
      node: leader,
      load: loads.get(group) ?? 0,
      mayGoTo: (node: number) => this.#isMovable({ group, leader, voters }) && voters.includes(node),
    }));
    const transfers = planLoadExchange(pieces, eligible, this.#options.thresholds);
    const untilMs = this.#options.runtime.now() + LOAD_COOLDOWN_MS;
    for (const { group } of transfers) this.#cooldownUntilMs.set(group, untilMs);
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

  /** If this node is draining, it also gives up the leadership of group 0. */
  #planOwnHandover(eligible: ReadonlySet<number>): readonly LeaderTransfer[] {
    const { nodeId, metadata } = this.#options;
    const { topology, routing } = metadata.state;
    if (topology.nodes.get(nodeId)?.state !== 'draining') return [];
    const to = routing.groups.get(METADATA_GROUP)?.voters.find((voter) => eligible.has(voter));
    return to === undefined ? [] : [{ group: METADATA_GROUP, from: nodeId, to }];
  }

  #start(pass: Pass, transfers: readonly LeaderTransfer[]): void {
    for (const transfer of transfers) {
      if (!this.#transferring.has(transfer.group))
        pass.start(`transfer ${transfer.group}`, () => this.#transfer(transfer));
    }
  }

  async #transfer({ group, from, to }: LeaderTransfer): Promise<void> {
    const { runtime, commands, electionTimeoutMs } = this.#options;
    this.#transferring.set(group, Infinity);
    try {
      await commands.transferLeadership(from, group, to);
    } catch {
      this.#backoffUntilMs.set(group, runtime.now() + BACKOFF_ELECTIONS * electionTimeoutMs);
    }
    this.#transferring.set(group, runtime.now() + SETTLING_MS);
  }
}

/** The voters that stay in the group, or all if none does. A leader cannot remove itself. */
function stayingVoters({ routing, targets }: MetadataState, group: number): readonly number[] {
  const voters = routing.groups.get(group)?.voters ?? [];
  const staying = voters.filter((voter) => targets.get(group)?.voters.includes(voter));
  return staying.length === 0 ? voters : staying;
}
