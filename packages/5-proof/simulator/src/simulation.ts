import { Prng } from '@flotilla/runtime/virtual';
import { activeFaults } from './faults/active/active-faults.js';
import type { Fault } from './faults/fault.js';
import { EARLIER_RELEASE } from './faults/process-faults.js';
import type { QueueBounds } from './invariants/health-rules.js';
import type { Invariant } from './invariants/invariant.js';
import { drawCore, whyNoQuorum } from './liveness/core.js';
import { breakOutside, healAll } from './liveness/outside.js';
import { whyMisplaced } from './liveness/placement.js';
import { whyRequestsPending, unrest } from './liveness/rest.js';
import { digestStates, proposeMetadata, readEveryReplica } from './liveness/service.js';
import { pollNode } from './observation/observation.js';
import { FaultSchedule } from './plan/fault-schedule.js';
import { delayOf, diskLatencyOf, type SimulationPlan } from './plan/simulation-plan.js';
import type { Violation } from './run/run-checker.js';
import { ExcusedTimeout, RunDriver, type RunDriverOptions, type Wait } from './run/run-driver.js';
import type { StoryLine } from './story/story.js';
import type { ExpiryCounts, Subject } from './subjects/subject.js';
import type { SimulatedCluster } from './world/simulated-cluster.js';
import { WALL_CLOCK_OFFSET_MS_MAX } from './world/wrong-wall-clocks.js';

/** Options for `Simulation`. */
export interface SimulationOptions {
  readonly subject: Subject;
  /** All kinds of fault that the plan may name. */
  readonly faults: readonly Fault[];
  /** Creates the invariants of one run. `bounds` are the queue limits that follow from the plan's configuration. */
  readonly invariants: (bounds?: QueueBounds) => readonly Invariant[];
  /** Whether the story is kept (default false). */
  readonly story?: boolean;
}

/** The result of one run. */
export interface SimulationResult {
  readonly plan: SimulationPlan;
  /** The first violation. */
  readonly violation: Violation | undefined;
  /** A hash of all observations, as 16 hex digits. */
  readonly hash: string;
  readonly observations: number;
  /** The duration in virtual ms, including the start and the shutdown of the cluster. */
  readonly virtualMs: number;
  /** The number of operations that clients started. */
  readonly operations: number;
  /** The number of histories that the checker could not decide. Any such history is the violation `undecided`. */
  readonly undecided: number;
  /** How often each kind of fault took effect. */
  readonly counts: ReadonlyMap<string, number>;
  /** Undefined if the run had no keys that expire. */
  readonly expired?: ExpiryCounts | undefined;
  readonly story: readonly StoryLine[];
}

/** Time allowed for a fault-free cluster to settle after its start (virtual ms). */
const START: Wait = { withinMs: 120_000, otherwise: 'stuck' };
/** Time allowed after all faults are healed. Pending joins and replacements may have backed off for up to 32 s. */
const SETTLE: Wait = { withinMs: 300_000, otherwise: 'stuck' };
/** A server that has come and gone gets no replicas for up to ten minutes (docs/reference/placement.md). */
const PROBATION: Wait = { withinMs: 610_000, otherwise: 'stuck' };
/** Time allowed for a healed core to settle. */
const CORE: Wait = { withinMs: 180_000, otherwise: 'liveness' };
/** Time allowed for client operations and graceful stops. */
const OUTCOME: Wait = { withinMs: 120_000, otherwise: 'stuck' };
/** The leaders of a core are observed for this many election timeouts. */
const STABLE_ELECTIONS = 20;
/** New terms allowed per group in that time, since the leader balancer may still transfer leaderships. */
const STABLE_TERMS_MAX = 4;

/**
 * Allowance for entries that are in flight or that followers lack, on top of a multiple of the compaction threshold.
 */
const UNCOMPACTED_MAX = 1_000;

/** The cluster's defaults, for plans that do not set these values. */
const ELECTION_MS = 500;
const REPLICATION_FACTOR = 3;

/** One run of a plan: the cluster starts, serves clients under faults, is healed, and must then fully recover. */
export class Simulation {
  readonly #subject: Subject;
  readonly #plan: SimulationPlan;
  readonly #driver: RunDriver;
  readonly #cluster: SimulatedCluster;
  readonly #faults: FaultSchedule;
  #scheduleUpgrade: (() => void) | undefined;

  constructor(plan: SimulationPlan, options: SimulationOptions) {
    const { subject, faults, invariants, story } = options;
    this.#subject = subject;
    const entries = plan.config.compaction?.entries;
    const bounds = entries === undefined ? undefined : { logEntriesMax: 4 * entries + UNCOMPACTED_MAX };
    this.#plan = plan;
    this.#driver = new RunDriver({
      seed: plan.seed,
      cluster: computersOf(plan),
      subject,
      workload: plan.workload,
      invariants: [...invariants(bounds), ...(subject.invariants?.() ?? [])],
      story,
      beforeCheck: () => this.#poll(),
    });
    this.#cluster = this.#driver.cluster;
    this.#faults = new FaultSchedule(this.#cluster, faults, plan.actions);
  }

  /** Reports an uncaught error or an unhandled rejection in the run. */
  fail(error: unknown): void {
    this.#driver.checker.caught(error);
  }

  /** Call once. Never rejects. */
  async run(): Promise<SimulationResult> {
    await this.#driver.run(async () => {
      await this.#start();
      await this.#runFaults();
      if (this.#plan.mode === 'liveness') await this.#checkLiveness();
      await this.#healAndSettle();
      await this.#finish();
    });
    const { checker, world, workload, story } = this.#driver;
    return {
      plan: this.#plan,
      violation: checker.violation,
      hash: checker.hash.digest(),
      observations: checker.hash.count,
      virtualMs: world.now(),
      operations: workload.operations,
      undecided: workload.undecided,
      counts: this.#cluster.counts,
      expired: workload.expired,
      story: story.lines,
    };
  }

  /**
   * A downgrade is only possible while some node still runs an earlier release. So one node starts with that release,
   * and is upgraded at its first restart after the first downgrade.
   */
  #delayUpgrade(): void {
    const downgrade = this.#plan.actions.find(({ kind }) => kind === EARLIER_RELEASE);
    if (downgrade === undefined) return;
    const prng = new Prng(`${this.#plan.seed}/releases`);
    const name = prng.pick(this.#cluster.names);
    this.#cluster.heldBack.add(name);
    this.#scheduleUpgrade = () => {
      this.#cluster.director.setTimer(downgrade.atMs + 1, () => this.#cluster.heldBack.delete(name));
    };
  }

  async #start(): Promise<void> {
    if (this.#subject.raisesLevelAtOnce !== true) this.#delayUpgrade();
    this.#cluster.background('start', this.#cluster.start(this.#plan.starts));
    await this.#driver.until(() => this.#whyUnsettled(), START);
    await this.#driver.settle('clients', this.#driver.workload.start(), START);
  }

  async #runFaults(): Promise<void> {
    this.#driver.story.note('faults begin');
    this.#faults.begin();
    this.#scheduleUpgrade?.();
    await this.#driver.advance(this.#plan.faultsMs);
    await this.#driver.settle('the end of all faults', this.#faults.end(), OUTCOME);
    this.#driver.story.note('faults are over');
    await this.#driver.settle('outcomes of all operations', this.#driver.workload.stop(), OUTCOME);
  }

  /** Permanently breaks everything outside a core. The core must settle, serve and stay stable. */
  async #checkLiveness(): Promise<void> {
    const { observed } = this.#driver.checker;
    const prng = new Prng(`${this.#plan.seed}/core`);
    const { damage } = activeFaults(this.#cluster);
    const core = drawCore(observed, this.#cluster.names, prng, damage.oldCopies);
    if (core === undefined) return this.#driver.story.note('no part of the cluster can do without the rest');
    this.#heal();
    this.#driver.story.note(`core: ${core.inside.join(' ')}`);
    const needsWrites = breakOutside(this.#cluster, core, prng);
    const wait: Wait = { ...CORE, excuse: () => whyNoQuorum(observed, core.inside, damage.oldCopies) };
    try {
      if (needsWrites) await this.#write(core.inside, wait);
      await this.#serve(core.inside, wait);
      await this.#checkStability(core.inside, wait);
    } catch (error) {
      if (!(error instanceof ExcusedTimeout)) throw error;
      this.#driver.story.note(`the core could not do without the rest: ${error.message}`);
    }
  }

  /** Writes once to every group. */
  async #write(names: readonly string[], wait: Wait): Promise<void> {
    const computers = names.map((name) => this.#cluster.node(name));
    await this.#driver.settle('a command of group 0', proposeMetadata(this.#cluster, computers), wait);
    await this.#driver.settle('a write of every group', this.#driver.workload.probe(), wait);
  }

  /** The cluster must settle, answer reads before any write, accept writes, and settle again. */
  async #serve(names: readonly string[], wait: Wait): Promise<void> {
    const computers = names.map((name) => this.#cluster.node(name));
    await this.#driver.until(() => unrest(this.#cluster, computers), wait);
    await this.#driver.settle('a read of every replica', readEveryReplica(this.#cluster, computers), wait);
    await this.#driver.settle('a write and a read of every group', this.#driver.workload.probe(), wait);
    // Requests may stay pending while a part of the cluster is still broken.
    const whole = [...this.#cluster.nodes.values()].every(({ name, isUp }) => !isUp || names.includes(name));
    const whyUnstable = (): string | undefined =>
      unrest(this.#cluster, computers) ?? (whole ? whyRequestsPending(computers) : undefined);
    await this.#driver.until(whyUnstable, wait);
    this.#poll();
    this.#driver.checker.checkSettled(names);
    await this.#driver.settle('digests of all states', digestStates(computers, this.#driver.checker), wait);
  }

  /** Checks that the broken computers do not disrupt the core's leaders. */
  async #checkStability(names: readonly string[], wait: Wait): Promise<void> {
    const { preVote, checkQuorum, electionTimeoutMs } = this.#plan.config;
    if (preVote === false || checkQuorum === false) return;
    const before = this.#terms(names);
    await this.#driver.advance(STABLE_ELECTIONS * (electionTimeoutMs ?? ELECTION_MS));
    const after = this.#terms(names);
    const whyUnstable = (): string | undefined => {
      for (const [group, term] of after) {
        const rise = term - (before.get(group) ?? term);
        if (rise > STABLE_TERMS_MAX)
          return `group ${group} went through ${rise} terms in ${STABLE_ELECTIONS} election timeouts`;
      }
      return undefined;
    };
    await this.#driver.until(whyUnstable, { ...wait, withinMs: 0 });
  }

  #terms(names: readonly string[]): Map<number, number> {
    const terms = new Map<number, number>();
    for (const name of names) {
      for (const { group, term } of this.#cluster.node(name).running?.groupStatuses() ?? []) {
        terms.set(group, Math.max(term, terms.get(group) ?? 0));
      }
    }
    return terms;
  }

  /** Heals all faults and starts all computers. The cluster must settle and serve. */
  async #healAndSettle(): Promise<void> {
    this.#heal();
    const isOnProbation = (): boolean =>
      this.#cluster
        .leader(0)
        ?.running?.status()
        .probations?.some(({ reason }) => reason === 'outages') === true;
    // The placement is due only after a probation, and all else at once.
    await this.#driver.until(() => (isOnProbation() ? this.#whyRestless() : this.#whyUnsettled()), SETTLE);
    await this.#driver.until(() => (isOnProbation() ? this.#whyUnsettled() : undefined), PROBATION);
    await this.#driver.until(() => this.#whyUnsettled(), SETTLE);
    await this.#serve(this.#cluster.names, SETTLE);
  }

  #heal(): void {
    healAll(this.#cluster, delayOf(this.#plan.latency));
  }

  async #finish(): Promise<void> {
    await this.#driver.finishClients(OUTCOME);
    const stops = [...this.#cluster.nodes.values()].map((node) => node.stop());
    await this.#driver.settle('an orderly stop of all nodes', Promise.all(stops), OUTCOME);
    this.#driver.check();
  }

  #whyRestless(): string | undefined {
    return this.#cluster.operator.unfinished ?? unrest(this.#cluster, [...this.#cluster.nodes.values()]);
  }

  #whyUnsettled(): string | undefined {
    return (
      this.#whyRestless() ?? whyMisplaced(this.#cluster, this.#plan.config.replicationFactor ?? REPLICATION_FACTOR)
    );
  }

  #poll(): void {
    for (const { name, life, running } of this.#cluster.nodes.values()) {
      if (running !== undefined)
        this.#driver.checker.observe({ kind: 'polled', node: name, life, figures: pollNode(running) });
    }
  }
}

/** The computers of a plan, with their network, disks and clocks. */
function computersOf(plan: SimulationPlan): RunDriverOptions['cluster'] {
  const { seed, nodes, config, layout, segmentBytes, latency, diskLatency, driftPpmMax } = plan;
  const clocks = new Prng(`${seed}/clocks`);
  return {
    nodes,
    config,
    layout,
    segmentBytes,
    latency: delayOf(latency),
    diskLatencyMs: diskLatencyOf(diskLatency),
    clock: (name) => {
      const own = clocks.fork(name);
      return {
        offsetMs: own.integer(0, 1_000_000),
        driftPpm: driftPpmMax === 0 ? 0 : own.integer(-driftPpmMax, driftPpmMax + 1),
        wallClockOffsetMs: own.integer(-WALL_CLOCK_OFFSET_MS_MAX, WALL_CLOCK_OFFSET_MS_MAX),
      };
    },
  };
}
