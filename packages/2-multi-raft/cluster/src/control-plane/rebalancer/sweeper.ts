import { type FlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import { newcomers, type PlanScope } from '@flotilla/routing/internal';
import type { Runtime } from '@flotilla/runtime';
import type { NodeReport } from '@flotilla/wire/internal';
import { DEFAULT_CLUSTER_CONFIG } from '../config/cluster-config.js';
import type { MetadataAuthority } from '../control/metadata-group.js';
import type { LeaderFinder } from '../control/through-leader.js';
import type { LeaderBalancer } from '../leaders/leader-balancer.js';
import type { StrayRemoval } from '../members/stray-removal.js';
import { isStalePlan } from '../metadata/metadata-changes.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { PAUSED_REMARK } from '../placement/move-pause.js';
import type { KeyspaceSurvey } from './keyspace-survey.js';
import { LoadRates, VshardRates } from './load-rates.js';
import type { NodeLoad } from './node-load.js';
import { NodeTroubles, type NodeTroublesOptions, ofWritingNodes } from './node-troubles.js';
import { backPressureOf, type RebalanceSettings } from './rebalance-settings.js';
import type { ElectionGate, LoadProvider, MoveDispatcher } from './rebalancer-parts.js';
import { ReplicaTroubles } from './replica-troubles.js';
import { planSplit, type SplitThresholds } from './split-plan.js';
import { StalledMoves } from './stalled-moves.js';
import { leaderLoads, planSweep, sizesOf, type SweepFindings } from './sweep-plan.js';
import type { SweepReport } from './sweep-report.js';
import type { VshardSizes } from './vshard-sizes.js';

/** Options for a `RebalancerLoop`. Each part can be replaced. */
export interface RebalancerLoopOptions extends Partial<SplitThresholds>, Pick<NodeTroublesOptions, 'presence'> {
  readonly runtime: Runtime;
  readonly metadata: Pick<MetadataAuthority, 'state' | 'acting'>;
  readonly leaders: Pick<LeaderFinder, 'leaderOf'>;
  /** Receives the load of each group, to balance the leaders, and the leaders that stuck copies need. */
  readonly balancer: Pick<LeaderBalancer, 'weigh'> & Partial<Pick<LeaderBalancer, 'pin'>>;
  readonly loads: LoadProvider;
  readonly gate: ElectionGate;
  readonly dispatcher: MoveDispatcher;
  readonly sizes: Pick<VshardSizes, 'of'>;
  /** Whether the copies for an earlier split on disk are still being made. */
  readonly isPreparingSplit?: () => boolean;
  /** Without it, no group is split between keyspaces. */
  readonly keyspaces?: KeyspaceSurvey;
  readonly strays: () => Pick<StrayRemoval, 'due' | 'provisional'> & Partial<Pick<StrayRemoval, 'lackingSpace'>>;
  /** The last error of the step that a group's move is at. */
  readonly moveErrorOf?: (group: number) => string | undefined;
  /** Default: those of a node. */
  readonly settings?: RebalanceSettings;
  /** From the end of a sweep to the next one (ms). */
  readonly intervalMs: number;
  /** The delay of a requested sweep (ms). Requests within it share one sweep. */
  readonly kickDelayMs: number;
  /** After `joined`, the loop waits this long for further nodes (ms, default 0). */
  readonly joinDelayMs?: number;
  /** The replicas of a node are replaced after no member has heard from it for this long (ms); 0: never. */
  readonly replaceDeadAfterMs: number;
  /** Receives the answers of the nodes at every sweep except dry runs. */
  readonly measured?: (loads: readonly NodeLoad[]) => void;
  /** Called after every sweep except dry runs. */
  readonly swept: (report: SweepReport) => void;
}

/** Options for `sweepOnce`. */
export interface SweepOptions {
  /** Only report the planned moves (default false). */
  readonly dryRun?: boolean;
}

/** A sweep reads the loads, plans, and then starts moves or a split. */
type SweepStep = 'load' | 'plan' | 'move' | 'split';

/** Counters of the loop. */
export interface RebalancerMetrics {
  sweeps: number;
  moves: number;
  splits: number;
  failures: number;
  /** The failures, by the step of the sweep that failed. */
  readonly errors: Record<SweepStep, number>;
  /** Sweeps that found a node busy. */
  backPressureSweeps: number;
  /** 1 while the loop runs, else 0. */
  up: 0 | 1;
  lastSweepDurationSeconds: number;
}

/** A group that moved by load stays where it is for this many intervals. */
const COOLING_INTERVALS = 10;
/** In kick delays: how long an election may delay moves for balance, and how long a move waits for its target. */
export const PATIENCE_KICKS = 10;
/** In kick delays: what a sweep has found stuck is reported for this long. */
const STALE_KICKS = 5 * PATIENCE_KICKS;
/** The vShards of a large group are measured again when its size has changed by this share. */
const REMEASURE_CHANGE = 0.1;

/**
 * A sweep makes all moves, or only plans them. `requested`: automatic moves are off, so it only completes joins,
 * removals and changes of the replication factor.
 */
type SweepMode = 'all' | 'dry-run' | 'requested';

/**
 * Runs sweeps, one at a time. A sweep collects the load of all nodes, and starts the moves or the split that are due.
 */
export class Sweeper {
  readonly metrics: RebalancerMetrics = {
    sweeps: 0,
    moves: 0,
    splits: 0,
    failures: 0,
    errors: { load: 0, plan: 0, move: 0, split: 0 },
    backPressureSweeps: 0,
    up: 0,
    lastSweepDurationSeconds: 0,
  };
  readonly #options: RebalancerLoopOptions;
  readonly #rates = new LoadRates();
  readonly #requests: VshardRates;
  readonly #troubles: NodeTroubles;
  readonly #replicas: ReplicaTroubles;
  readonly #stalled = new StalledMoves();
  /** Until when groups that moved by load are left alone. */
  readonly #coolingUntilMs = new Map<number, number>();
  /** The last measurement of each large group, with its size then. */
  readonly #sizes = new Map<number, { readonly bytes: number; readonly sizes: readonly number[] }>();
  #epoch = 0;
  /** Since when every sweep has found an election. */
  #electingSinceMs: number | undefined;
  #awaitsTarget = false;
  #measuredAtMs = -Infinity;
  /** As of the last plan. */
  #blockedRemovals: NonNullable<NodeReport['blockedRemovals']> = [];
  #membersWithoutSpace: NonNullable<NodeReport['membersWithoutSpace']> = [];
  /** Where the running sweep is. */
  #step: SweepStep = 'plan';
  #tail: Promise<unknown> = Promise.resolve();

  constructor(options: RebalancerLoopOptions) {
    this.#options = options;
    this.#requests = new VshardRates(options.intervalMs);
    const { replaceDeadAfterMs, kickDelayMs, presence } = options;
    this.#troubles = new NodeTroubles({ replaceDeadAfterMs, absentAfterMs: PATIENCE_KICKS * kickDelayMs, presence });
    this.#replicas = new ReplicaTroubles(replaceDeadAfterMs);
  }

  /** Whether a sweep should come soon: the last one found a move in flight, or a replica that stays behind. */
  get awaitsTarget(): boolean {
    return this.#awaitsTarget;
  }

  /** What is stuck, and which servers are not trusted. Empty unless this node leads group 0. */
  troubles(): Pick<
    NodeReport,
    'stuckReplicas' | 'probations' | 'blockedRemovals' | 'stalledMoves' | 'membersWithoutSpace'
  > {
    const { runtime, metadata, presence, kickDelayMs } = this.#options;
    if (!metadata.acting) return {};
    const { state } = metadata;
    const nowMs = runtime.now();
    // Without automatic sweeps, the last one may be long ago.
    const isFresh = state.epoch === this.#epoch && nowMs - this.#measuredAtMs <= STALE_KICKS * kickDelayMs;
    const probation = (node: number, reason: string, ms: number) => ({ node, reason, endsInMs: Math.round(ms) });
    return {
      stuckReplicas: this.#replicas.stuckReports(state, nowMs).filter(({ retryInMs }) => isFresh || retryInMs !== null),
      probations: [
        ...[...(presence?.unsteady() ?? [])].map(([node, { trustedInMs }]) => probation(node, 'outages', trustedInMs)),
        ...[...this.#replicas.probations(nowMs)].map(([node, endMs]) =>
          probation(node, 'failed-replicas', endMs - nowMs),
        ),
      ].filter(({ node }) => state.topology.nodes.get(node)?.state !== 'decommissioned'),
      blockedRemovals: this.#blockedRemovals.filter(
        ({ node }) => state.epoch === this.#epoch && state.topology.nodes.get(node)?.state === 'draining',
      ),
      stalledMoves: isFresh ? this.#stalled.reports(state, nowMs) : [],
      membersWithoutSpace: this.#membersWithoutSpace.filter(
        ({ node }) => state.epoch === this.#epoch && state.topology.nodes.get(node)?.state === 'active',
      ),
    };
  }

  /** Sweeps as soon as no other sweep runs. Never rejects: failures are in the report. */
  sweepOnce({ dryRun = false }: SweepOptions = {}): Promise<SweepReport> {
    return this.#enqueue(dryRun ? 'dry-run' : 'all');
  }

  /** Like `sweepOnce`, but only for joins, removals and changes of the replication factor. */
  sweepRequested(): Promise<SweepReport> {
    return this.#enqueue('requested');
  }

  /** Measures the moves in flight as a sweep does, and plans nothing. Rejects if the loads cannot be read. */
  async measure(): Promise<void> {
    const { runtime, loads } = this.#options;
    const answers = await loads.read();
    if (this.#skipReason() === undefined) this.#findings(answers, 'requested', runtime.now());
  }

  #enqueue(mode: SweepMode): Promise<SweepReport> {
    const done = this.#tail.then(() => this.#sweepAndCount(mode));
    this.#tail = done;
    return done;
  }

  async #sweepAndCount(mode: SweepMode): Promise<SweepReport> {
    const { runtime, swept } = this.#options;
    const startMs = runtime.now();
    const report = await this.#sweep(mode).catch((error: unknown) => this.#failed(toFlotillaError(error)));
    const { metrics } = this;
    metrics.lastSweepDurationSeconds = (runtime.now() - startMs) / 1000;
    metrics.sweeps += 1;
    if (report.outcome === 'failed') {
      metrics.failures += 1;
      metrics.errors[this.#step] += 1;
    }
    if (report.outcome === 'moved') metrics.moves += report.moves.length;
    if (report.outcome === 'moved' && report.split !== undefined) metrics.splits += 1;
    if (mode !== 'dry-run') swept(report);
    return report;
  }

  async #sweep(mode: SweepMode): Promise<SweepReport> {
    const dryRun = mode === 'dry-run';
    const { runtime, balancer, loads, dispatcher, measured, settings = DEFAULT_CLUSTER_CONFIG } = this.#options;
    this.#step = 'plan';
    const early = this.#skipReason();
    if (early !== undefined) return this.#report('skipped', early);
    this.#step = 'load';
    const answers = await loads.read();
    this.#step = 'plan';
    // The cluster may have changed while the nodes were asked.
    const late = this.#skipReason();
    if (late !== undefined) return this.#report('skipped', late);
    const nowMs = runtime.now();
    const findings = this.#findings(answers, mode, nowMs);
    const scope = this.#scopeOf(mode, findings.leaderless, nowMs);
    if (!dryRun) {
      measured?.(answers);
      balancer.weigh(leaderLoads(this.#rates.rates));
      balancer.pin?.(this.#replicas.copies.sources);
    }
    // A dry run shows what would move after the pause.
    if (findings.state.movesPaused && !dryRun)
      return { ...this.#report('nothing', PAUSED_REMARK), placement: 'blocked' };
    const pressure = backPressureOf(answers, settings);
    if (pressure !== undefined) this.metrics.backPressureSweeps += 1;
    if (pressure?.movingMax === 0) return this.#report('skipped', pressure.remark);
    const {
      moves,
      remark,
      placement,
      blockedRemovals = [],
      membersWithoutSpace,
    } = planSweep(findings, settings, scope);
    this.#blockedRemovals = blockedRemovals;
    this.#membersWithoutSpace = membersWithoutSpace;
    if (moves.length === 0) {
      if (scope === 'memory') return this.#skipForElections([...findings.leaderless]);
      const idle = { ...this.#report('nothing', remark), placement };
      return scope === 'members' ? idle : this.#split(findings, idle, dryRun);
    }
    if (dryRun) return { ...this.#report('planned', remark, moves), placement };
    this.#step = 'move';
    await dispatcher.dispatch(moves, findings.state);
    for (const { group, reason } of moves) if (reason === 'load') this.#startCooldown(group, nowMs);
    return { ...this.#report('moved', remark, moves), placement };
  }

  #findings(answers: readonly NodeLoad[], mode: SweepMode, nowMs: number): SweepFindings {
    const { metadata, leaders, gate, moveErrorOf } = this.#options;
    const { state } = metadata;
    this.#forgetEarlierEpochs(state);
    this.#rates.add(answers, nowMs);
    this.#requests.add(answers, nowMs);
    const loads = ofWritingNodes(answers);
    const mayReplace = (node: number): boolean => mode !== 'requested' && !state.cordonEnds.has(node);
    const { dying, ...troubles } = this.#troubles.add(state.topology.nodes.keys(), answers, mayReplace, nowMs);
    const groups = { state, loads, leaders: leadersOf(state, leaders), sizes: sizesOf(loads) };
    const replicas = this.#replicas.add(groups, mayReplace, nowMs);
    this.#stalled.add({ ...groups, ...troubles, ...replicas, copies: this.#replicas.copies, moveErrorOf }, nowMs);
    this.#measuredAtMs = nowMs;
    const isAwaited = (node: number): boolean =>
      !troubles.absent.has(node) && !loads.some((load) => load.node === node);
    this.#awaitsTarget =
      this.#replicas.copies.isWatching ||
      this.#stalled.isWatching ||
      [...state.targets.values()].some((target) => newcomers({ table: state.routing }, target).some(isAwaited));
    const strays = this.#options.strays();
    return {
      ...troubles,
      ...replicas,
      ...groups,
      dead: new Set([...troubles.dead, ...(strays.lackingSpace ?? [])]),
      rates: this.#rates.rates,
      leaderless: new Set(gate.electing()),
      leaving: new Set([...strays.due, ...dying]),
      provisional: new Set(strays.provisional),
      cooling: new Set([...this.#coolingUntilMs].filter(([, untilMs]) => untilMs > nowMs).map(([group]) => group)),
    };
  }

  /** An election may be the first sign of a failure, so moves for balance wait for it, but not for long. */
  #scopeOf(mode: SweepMode, electing: ReadonlySet<number>, nowMs: number): PlanScope {
    if (mode === 'requested') return 'members';
    this.#electingSinceMs = electing.size === 0 ? undefined : (this.#electingSinceMs ?? nowMs);
    const waitedMs = nowMs - (this.#electingSinceMs ?? -Infinity);
    return waitedMs < PATIENCE_KICKS * this.#options.kickDelayMs ? 'memory' : 'balance';
  }

  #skipForElections(groups: readonly number[]): SweepReport {
    return this.#report('skipped', `group ${groups.join(', ')} is electing a leader`);
  }

  /** The last resort, if no replica has to move. Returns `idle` if no split is due. */
  async #split(findings: SweepFindings, idle: SweepReport, dryRun: boolean): Promise<SweepReport> {
    const { dispatcher, runtime, splitBytes = 0, splitRequestsPerSecond = 0, leaderPreference = [] } = this.#options;
    const { loads } = findings;
    if (this.#options.isPreparingSplit?.() === true) return idle;
    const split = await planSplit({
      ...findings,
      keyspaces: this.#options.keyspaces,
      requests: this.#requests.rates,
      splitBytes,
      splitDiskBytes: this.#options.splitDiskBytes ?? 0,
      splitRequestsPerSecond,
      leaderPreference,
      sizesOf: (group, bytes) => this.#sizesOf(group, bytes, loads),
    });
    if (split === undefined || dispatcher.split === undefined) return idle;
    if (dryRun) return { ...this.#report('planned', ''), placement: 'moving', split };
    // An election may have begun while the group was measured.
    const electing = this.#options.gate.electing().filter((group) => !findings.leaderless.has(group));
    if (electing.length > 0) return this.#skipForElections(electing);
    this.#step = 'split';
    await dispatcher.split(split);
    this.#sizes.delete(split.group);
    this.#startCooldown(split.group, runtime.now());
    return { ...this.#report('moved', ''), placement: 'moving', split };
  }

  async #sizesOf(group: number, bytes: number, loads: readonly NodeLoad[]): Promise<readonly number[] | undefined> {
    const last = this.#sizes.get(group);
    if (last !== undefined && Math.abs(bytes - last.bytes) < REMEASURE_CHANGE * last.bytes) return last.sizes;
    const sizes = await this.#options.sizes.of(group, loads);
    if (sizes !== undefined) this.#sizes.set(group, { bytes, sizes });
    return sizes;
  }

  /** The reason to skip a sweep now, if any. */
  #skipReason(): string | undefined {
    return this.#options.metadata.acting ? undefined : 'this node does not lead group 0';
  }

  /** Discards measurements from before another node led group 0. */
  #forgetEarlierEpochs({ epoch }: MetadataState): void {
    if (epoch === this.#epoch) return;
    this.#epoch = epoch;
    this.#rates.clear();
    this.#requests.clear();
    this.#troubles.clear();
    this.#replicas.clear();
    this.#stalled.clear();
    this.#blockedRemovals = [];
    this.#membersWithoutSpace = [];
    this.#electingSinceMs = undefined;
    this.#coolingUntilMs.clear();
    this.#sizes.clear();
  }

  #startCooldown(group: number, nowMs: number): void {
    this.#coolingUntilMs.set(group, nowMs + COOLING_INTERVALS * this.#options.intervalMs);
  }

  #failed(error: FlotillaError): SweepReport {
    // Every step of an earlier move makes a plan stale, and requests the next sweep. That is not a failure.
    return isStalePlan(error)
      ? this.#report('skipped', 'the cluster changed during the sweep')
      : this.#report('failed', error.message);
  }

  #report(outcome: SweepReport['outcome'], remark: string, moves: SweepReport['moves'] = []): SweepReport {
    return { at: this.#options.runtime.wallClock(), outcome, remark, moves, times: 1 };
  }
}

function leadersOf({ routing }: MetadataState, leaders: Pick<LeaderFinder, 'leaderOf'>): Map<number, number> {
  return new Map(
    [...routing.groups.keys()].flatMap((group) => {
      const leader = leaders.leaderOf(group);
      return leader === undefined ? [] : [[group, leader]];
    }),
  );
}
