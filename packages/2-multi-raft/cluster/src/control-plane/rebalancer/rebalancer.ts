import { sum } from '@flotilla/bytes/internal';
import { isShortOfMemory, METADATA_GROUP, newcomers, votersMax } from '@flotilla/routing/internal';
import { onAbort } from '@flotilla/runtime';
import type { WaitOptions } from '../../host/group-set/hosted-groups.js';
import type { Change, Pass } from '../control/reconcile-loop.js';
import { type LeaderCall, redirect, serveOnLeader } from '../control/through-leader.js';
import type { LeaderBalancer } from '../leaders/leader-balancer.js';
import { isBeingFounded } from '../metadata/being-founded.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import type { SplitPreparation } from '../split/split-preparation.js';
import { AutomaticSplits } from './automatic-splits.js';
import { KeyspaceSurvey } from './keyspace-survey.js';
import { NODE_LOAD, FULL_NODE_LOAD, type NodeLoad } from './node-load.js';
import { OwnLoad, type OwnLoadOptions } from './own-load.js';
import { SweepSchedule } from './rebalancer-loop.js';
import { defaultParts, type LoadProvider, type ReplaceRebalancerParts, withReplacedParts } from './rebalancer-parts.js';
import { REBALANCE, type RebalanceQuestion, SweepLog, type SweepReport } from './sweep-report.js';
import { type RebalancerLoopOptions, type RebalancerMetrics, Sweeper } from './sweeper.js';
import { VshardSizes } from './vshard-sizes.js';

/** This much data fits any server, so a joining one need not be asked for its memory first (bytes). */
const NEGLIGIBLE_BYTES = 65_536;
/** The sizes above which a group is split by default. Each group costs processor time, and a disk holds far more. */
const SPLIT_BYTES = { inMemory: 268_435_456, onDisk: 2_147_483_648 } as const;
/** A node that is short of memory asks for another sweep when it has filled this much more of a quota. */
const FILL_STEP = 0.02;

/** Options for a `Rebalancer`. */
export interface RebalancerOptions extends OwnLoadOptions, Pick<RebalancerLoopOptions, 'strays' | 'moveErrorOf'> {
  readonly balancer: Pick<LeaderBalancer, 'weigh' | 'pin'>;
  readonly preparation: SplitPreparation;
  /** Receives the answers of the nodes at every sweep. */
  readonly measured: (loads: readonly NodeLoad[]) => void;
  readonly rebalancerParts?: ReplaceRebalancerParts | undefined;
}

/** Moves replicas while this node leads group 0, and reports this node's load to other leaders. */
export class Rebalancer {
  /** The loads that the nodes report, even if the sweeps use another provider. */
  readonly loads: LoadProvider;
  readonly sizes: VshardSizes;
  readonly keyspaces: KeyspaceSurvey;
  readonly #options: RebalancerOptions;
  readonly #own: OwnLoad;
  readonly #sweeper: Sweeper;
  readonly #schedule: SweepSchedule;
  readonly #log = new SweepLog();
  readonly #askLeader: LeaderCall<RebalanceQuestion, readonly SweepReport[]>;
  /** The share of its fullest quota at which this node last asked for a sweep; 0: it has enough memory. */
  #askedAtShare = 0;

  constructor(options: RebalancerOptions) {
    const { config, peers } = options;
    const own = new OwnLoad(options);
    const splits = new AutomaticSplits(options, options.preparation);
    const parts = defaultParts(options, own, splits);
    this.#options = options;
    this.#own = own;
    // A slow disk would otherwise have no figures for the first sweep, and so would seem to have room.
    own.startMeasuring();
    this.loads = parts.loads;
    this.sizes = new VshardSizes(options);
    this.keyspaces = new KeyspaceSurvey(options, options.traffic.keyspaces);
    const sweeping: RebalancerLoopOptions = {
      ...options,
      ...withReplacedParts(parts, options.rebalancerParts),
      isPreparingSplit: () => splits.isPreparing,
      sizes: this.sizes,
      keyspaces: this.keyspaces,
      settings: config,
      intervalMs: config.rebalanceIntervalMs,
      kickDelayMs: 2 * config.electionTimeoutMs,
      joinDelayMs: 6 * config.electionTimeoutMs,
      replaceDeadAfterMs: config.replaceDeadAfterMs,
      splitBytes: config.splitBytes ?? SPLIT_BYTES.inMemory,
      splitDiskBytes: config.splitBytes ?? SPLIT_BYTES.onDisk,
      splitRequestsPerSecond: config.splitRequestsPerSecond,
      leaderPreference: config.leaderPreference,
      swept: (report) => this.#swept(report),
    };
    this.#sweeper = new Sweeper(sweeping);
    this.#schedule = new SweepSchedule(sweeping, this.#sweeper);
    onAbort(options.stopping, () => (this.#sweeper.metrics.up = 0));
    peers.handle(NODE_LOAD, () => Promise.resolve(own.read()));
    peers.handle(FULL_NODE_LOAD, () => own.measure());
    this.#askLeader = serveOnLeader(options, REBALANCE, (question) => this.#answerHere(question));
  }

  get metrics(): Readonly<RebalancerMetrics> {
    return this.#sweeper.metrics;
  }

  /** The disk space that this node takes. The folders of machines count as of the last sweep. */
  diskBytes(): number {
    return this.#own.diskBytes();
  }

  /** What is stuck, and which servers are not trusted. Empty unless this node leads group 0. */
  troubles(): ReturnType<Sweeper['troubles']> {
    return this.#sweeper.troubles();
  }

  /** Sweeps periodically and after changes. If automatic moves are off, only for what was asked for. */
  reconcile(pass: Pass): void {
    const { metadata, config } = this.#options;
    for (const change of pass.changes) {
      if (change.kind === 'metadata') this.#noticeJoins(change.state, change.previous);
      if (metadata.acting && this.#matters(change)) this.#schedule.request();
    }
    if (config.rebalanceIntervalMs > 0) this.#sweeper.metrics.up = 1;
    this.#schedule.reconcile(pass);
  }

  /** Requests a sweep soon. The caller wakes the reconcile loop. */
  requestSweep(): void {
    this.#schedule.request();
  }

  /** A death matters at once only if a replica was moving to that node. */
  #matters(change: Change): boolean {
    if (change.kind !== 'peer-dead') return change.kind === 'metadata' || change.kind === 'peer-alive';
    const { routing: table, targets } = this.#options.metadata.state;
    return [...targets.values()].some((target) => newcomers({ table }, target).includes(change.node));
  }

  #noticeJoins(current: MetadataState, previous: MetadataState): void {
    const { topology } = current;
    const endsFounding = isBeingFounded(previous) && !isBeingFounded(current);
    if (endsFounding && this.#options.config.label.length > 0) this.#schedule.foundedWithLabels();
    for (const { id, voter, state } of topology.nodes.values()) {
      const before = previous.topology.nodes.get(id)?.state;
      if (!voter || state !== 'active' || (before !== undefined && before !== 'joining')) continue;
      if (before !== undefined || this.#options.metadata.acting) this.#schedule.joined();
    }
  }

  /**
   * Whether the free places in groups must be given out by the placement rule, and not to the next server that joins.
   * That server's memory and labels are unknown until it is a member. Neither matters to a nearly empty cluster without
   * labels, which this node can tell if it holds the groups in question.
   */
  async plansJoins(): Promise<boolean> {
    const { metadata } = this.#options;
    // No sweep may have measured the disk yet. The targets are read afterwards, so that they are current when the join
    // is proposed.
    const { labels, groups, disk, stopped = [], restoring = [] } = await this.#own.measure();
    const { targets, replicationFactor, movesPaused } = metadata.state;
    const free = [...targets.values()].filter(
      ({ group, voters }) => voters.length < votersMax(group, replicationFactor),
    );
    if (free.length === 0) return false;
    if (movesPaused || this.#own.isMeasuring) return true;
    const isWhole = (group: number): boolean =>
      !restoring.includes(group) && stopped.every((replica) => replica.group !== group);
    const held = new Map(groups.map(({ group, bytes }) => [group, bytes + (disk?.groupBytes.get(group) ?? 0)]));
    const sizeOf = (group: number): number => (isWhole(group) ? held.get(group) : undefined) ?? Infinity;
    const sizes = free.map(({ group }) => (group === METADATA_GROUP ? 0 : sizeOf(group)));
    return labels.length > 0 || sum(sizes) > NEGLIGIBLE_BYTES;
  }

  /** Asks for a sweep if this node is running out of memory: the next regular one may come too late. */
  checkMemory(): void {
    const { config, memory } = this.#options;
    const quotas = config.rebalanceIntervalMs === 0 ? [] : (memory()?.quotas ?? []);
    const share = isShortOfMemory(quotas) ? Math.max(...quotas.map(({ used, limit }) => used / limit)) : 0;
    if (share === 0) this.#askedAtShare = 0;
    if (share < this.#askedAtShare + FILL_STEP) return;
    this.#askedAtShare = share;
    void this.ask('sweep')
      .catch(() => [])
      .then(([report]) => {
        if (report === undefined || report.outcome === 'skipped') this.#askedAtShare = 0;
      });
  }

  /** Asks group 0's leader for a sweep, or for its log of sweeps. Rejects as `throughLeader` does. */
  async ask(question: RebalanceQuestion, wait: WaitOptions = {}): Promise<readonly SweepReport[]> {
    return this.#askLeader(question, wait);
  }

  async #answerHere(question: RebalanceQuestion): Promise<readonly SweepReport[]> {
    if (!this.#options.metadata.acting) throw redirect(this.#options.leaders);
    if (question === 'log') return this.#log.reports;
    return [await this.#sweeper.sweepOnce({ dryRun: question === 'dry-run' })];
  }

  #swept(report: SweepReport): void {
    const { onEvent } = this.#options;
    if (!this.#log.add(report)) return;
    const { outcome, moves, remark } = report;
    onEvent({ name: 'rebalancer.swept', outcome, moves: moves.length, remark });
    for (const { group, from = 0, to, reason } of moves) onEvent({ name: 'rebalancer.move', group, from, to, reason });
  }
}
