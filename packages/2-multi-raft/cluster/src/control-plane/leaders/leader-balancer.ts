import { sum } from '@flotilla/bytes/internal';
import {
  isHeavy,
  type LeaderTransfer,
  type LedGroup,
  type LoadThresholds,
  METADATA_GROUP,
  nodesInState,
  planLeaderTransfers,
  planLoadExchange,
} from '@flotilla/routing/internal';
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
  /** Whether a node, this one included, is alive, is not about to stop, and does not come and go. */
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
/** Election timeouts after which it goes on although the changes do not end. */
const POSTPONED_ELECTIONS_MAX = 10;
/** Election timeouts that a group is left alone after a failed transfer. */
const BACKOFF_ELECTIONS = 10;
/** A group whose leader moved by load keeps the new one for this long (ms). */
const LOAD_COOLDOWN_MS = 300_000;
/** Time after a transfer until all nodes know the new leader (ms). */
const SETTLING_MS = 50;

/**
 * While this node leads group 0, spreads the leaders of data groups evenly over the nodes that may lead, which takes
 * them off draining and cordoned nodes. Then it moves busy groups off the nodes with much more load than the others.
 * From then on, only light groups move for the sake of the counts, so neither aim undoes the other.
 *
 * It runs a few transfers at a time, once the cluster has been quiet for a while. A group without a leader delays no
 * other.
 */
export class LeaderBalancer {
  readonly #options: LeaderBalancerOptions;
  /** Groups with a transfer in progress, and when it counts as settled. */
  readonly #transferring = new Map<number, number>();
  /** Until when a group is left alone because its transfer failed. */
  readonly #backoffUntilMs = new Map<number, number>();
  /** Until when a group keeps a leader that it got by load. */
  readonly #cooldownUntilMs = new Map<number, number>();
  #loads: ReadonlyMap<number, number> = new Map();
  #pinned: ReadonlyMap<number, number> = new Map();
  /** Whether each node that answered the last sweep of this leader could write. */
  #canWrite: ReadonlyMap<number, boolean> = new Map();
  /** Whether a plan has yet to find that these loads need no transfer. */
  #hasNewLoads = false;
  /** The transfers by load that are planned, and have not begun. */
  #byLoad: LeaderTransfer[] = [];
  /** The eligible nodes when leaders last moved by load; undefined if they have changed since. */
  #weighedAmong: string | undefined;
  #quietFromMs: number | undefined;
  /** The first and the last of the latest changes that had no quiet time between them. */
  readonly #disturbed = { firstMs: -Infinity, lastMs: -Infinity };
  /** A plan reads every group, so it is made periodically and after a transfer, and not at each wake. */
  #nextPlanMs = -Infinity;

  constructor(options: LeaderBalancerOptions) {
    this.#options = options;
  }

  /** Takes the requests per second of each data group. */
  weigh(loads: ReadonlyMap<number, number>): void {
    this.#loads = loads;
    this.#hasNewLoads = true;
  }

  /** Takes the leaders that some groups should have, whatever that does to the balance. */
  pin(leaders: ReadonlyMap<number, number>): void {
    this.#pinned = leaders;
  }

  /** Takes the answers of a sweep. */
  noteDisks(loads: readonly { readonly node: number; readonly cannotWrite?: boolean | undefined }[]): void {
    this.#canWrite = new Map(loads.map(({ node, cannotWrite }) => [node, cannotWrite !== true]));
  }

  reconcile(pass: Pass): void {
    const { metadata, electionTimeoutMs, preference } = this.#options;
    preference?.notice(pass.changes);
    if (this.#quietFromMs === undefined || pass.changes.some((change) => this.#disturbs(change))) {
      const quietMs = QUIET_ELECTIONS * electionTimeoutMs;
      if (pass.nowMs > this.#disturbed.lastMs + quietMs) this.#disturbed.firstMs = pass.nowMs;
      this.#disturbed.lastMs = pass.nowMs;
      this.#quietFromMs = Math.min(
        pass.nowMs + quietMs,
        this.#disturbed.firstMs + POSTPONED_ELECTIONS_MAX * electionTimeoutMs,
      );
    }
    for (const [group, settledMs] of this.#transferring) {
      if (!pass.isDue(settledMs)) continue;
      this.#transferring.delete(group);
      preference?.moved(group);
      this.#nextPlanMs = pass.nowMs;
    }
    if (!metadata.acting && this.#canWrite.size > 0) this.#canWrite = new Map();
    if (!metadata.acting || !pass.isDue(Math.max(this.#quietFromMs, this.#nextPlanMs))) return;
    this.#nextPlanMs = pass.nowMs + electionTimeoutMs;
    pass.runAt(this.#nextPlanMs);
    const eligible = this.#eligible();
    this.#start(pass, this.#planOwnHandover(eligible));
    if (preference?.learnLabels(pass, eligible) === false) return;
    for (const group of this.#transferring.keys()) preference?.moved(group);
    const groups = preference?.narrow(this.#groups(eligible), eligible, pass.nowMs) ?? this.#groups(eligible);
    this.#start(pass, this.#plan(groups, eligible));
  }

  #plan(groups: readonly LedGroup[], eligible: ReadonlySet<number>): readonly LeaderTransfer[] {
    const transfersMax = TRANSFERS_MAX - this.#transferring.size;
    if (this.#weighedAmong !== [...eligible].join()) {
      this.#weighedAmong = undefined;
      this.#byLoad = [];
      this.#cooldownUntilMs.clear();
    }
    if (this.#byLoad.length === 0) {
      const even = planLeaderTransfers(this.#withFixedLeaders(groups, eligible), { eligible, transfersMax });
      if (even.length > 0 || this.#transferring.size > 0) return even;
      this.#byLoad = this.#planByLoad(groups, eligible);
    }
    const { leaders } = this.#options;
    return this.#byLoad.splice(0, transfersMax).filter(({ group, from }) => leaders.leaderOf(group) === from);
  }

  /** A group whose leader must stay still counts for its node. A leader that must leave never stays for its load. */
  #withFixedLeaders(groups: readonly LedGroup[], eligible: ReadonlySet<number>): LedGroup[] {
    const { runtime, thresholds } = this.#options;
    const nowMs = runtime.now();
    const total = sum(this.#loads.values());
    const isWeighed = this.#weighedAmong !== undefined && total > thresholds.loadMin;
    const isPlacedByLoad = (group: number): boolean =>
      (this.#cooldownUntilMs.get(group) ?? 0) > nowMs ||
      (isWeighed && isHeavy(this.#loads.get(group) ?? 0, total / eligible.size, thresholds));
    return groups.map((led) => {
      const { group, leader, voters } = led;
      const mayStay = eligible.has(leader) && voters.includes(leader);
      const isFixed = (this.#backoffUntilMs.get(group) ?? 0) > nowMs || (mayStay && isPlacedByLoad(group));
      return isFixed ? { ...led, voters: [leader] } : led;
    });
  }

  /** The balancer's own transfers do not delay it, and neither does a node that never votes. */
  #disturbs(change: Change): boolean {
    if (change.kind === 'leader') return !this.#transferring.has(change.group);
    if (!('node' in change) || change.kind === 'peer-connected') return change.kind === 'metadata';
    return this.#options.metadata.state.topology.nodes.get(change.node)?.voter !== false;
  }

  #planByLoad(groups: readonly LedGroup[], eligible: ReadonlySet<number>): LeaderTransfer[] {
    const { runtime, thresholds } = this.#options;
    if (!this.#hasNewLoads) return [];
    const nowMs = runtime.now();
    const isMovable = (group: number): boolean =>
      Math.max(this.#cooldownUntilMs.get(group) ?? 0, this.#backoffUntilMs.get(group) ?? 0) <= nowMs;
    const pieces = groups.map(({ group, leader, voters }) => ({
      group,
      node: leader,
      load: this.#loads.get(group) ?? 0,
      mayGoTo: (node: number) => voters.includes(node) && isMovable(group),
    }));
    const transfers = planLoadExchange(pieces, eligible, thresholds, { exchangesMax: Infinity, prefersLoad: true });
    if (transfers.length === 0) this.#hasNewLoads = false;
    else this.#weighedAmong = [...eligible].join();
    for (const { group } of transfers) this.#cooldownUntilMs.set(group, nowMs + LOAD_COOLDOWN_MS);
    return transfers;
  }

  #groups(eligible: ReadonlySet<number>): LedGroup[] {
    const { metadata, leaders } = this.#options;
    return dataGroups(metadata.state).map((group) => {
      const voters = stayingVoters(metadata.state, group);
      const pinned = voters.filter((voter) => voter === this.#pinned.get(group) && eligible.has(voter));
      return { group, leader: leaders.leaderOf(group) ?? 0, voters: pinned.length > 0 ? pinned : voters };
    });
  }

  #eligible(): Set<number> {
    const { mayLead, metadata } = this.#options;
    const active = nodesInState(metadata.state.topology, 'active').map((node) => node.id);
    return new Set(active.filter((node) => mayLead(node) && !metadata.state.cordons.has(node)));
  }

  /**
   * This node hands group 0 over if it is draining or cordoned, or if a move takes it out of that group: a leader
   * cannot replace itself. With a full disk, it does not wait for that move, since the next leader has to wait
   * `replaceDeadAfterMs` anew before it moves the data groups away.
   */
  #planOwnHandover(eligible: ReadonlySet<number>): readonly LeaderTransfer[] {
    const { nodeId, metadata } = this.#options;
    const { topology, routing, cordons } = metadata.state;
    const staying = stayingVoters(metadata.state, METADATA_GROUP);
    // Only a voter that is known to write is better than a full one. Otherwise full nodes would take turns for ever.
    const successors = staying.filter((voter) => this.#canWrite.get(voter) === true);
    const isBarred = topology.nodes.get(nodeId)?.state === 'draining' || cordons.has(nodeId);
    if (isBarred || !staying.includes(nodeId)) successors.push(...staying);
    else if (this.#canWrite.get(nodeId) !== false) return [];
    if (isBarred) successors.push(...(routing.groups.get(METADATA_GROUP)?.voters ?? []));
    const to = successors.find((voter) => eligible.has(voter));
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
    // A leader that is to leave may refuse too, or a voter that declines to lead would give the group back each time.
    // `PromotionPolicy` then ends the move without this transfer.
    const isOptional = this.#eligible().has(from);
    this.#transferring.set(group, Infinity);
    try {
      await commands.transferLeadership(from, group, to, isOptional ? { isOptional } : {});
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
