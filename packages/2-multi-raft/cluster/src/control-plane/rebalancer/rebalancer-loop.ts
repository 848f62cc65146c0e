import { delay, onAbort } from '@flotilla/runtime';
import { type Pass, ReconcileLoop } from '../control/reconcile-loop.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { lacksVoters } from './replication-factor.js';
import { movesInFlight } from './stalled-moves.js';
import { PATIENCE_KICKS, type RebalancerLoopOptions, Sweeper } from './sweeper.js';

/** Joins postpone a sweep at most this many times, so that repairs go on while nodes keep joining. */
const JOIN_WAITS_MAX = 10;

/**
 * Decides when to sweep: an interval after the start or after the last sweep, and soon after a request. Only the leader
 * of group 0 sweeps, and a missed sweep is not made up. With an interval of 0, sweeps only follow joins and what an
 * operator has asked for.
 */
export class SweepSchedule {
  readonly #options: RebalancerLoopOptions;
  readonly #sweeper: Sweeper;
  #dueMs: number | undefined;
  #request: 'none' | 'new' | 'scheduled' = 'none';
  #nextMeasureMs = -Infinity;
  #joinsEndMs = 0;
  #joinWaits = 0;
  /** Whether a node has joined since the last sweep that found nothing to do. */
  #hasJoin = false;
  /** The same for the end of a founding whose members have labels. */
  #hasFounding = false;
  #lastSweep: Promise<unknown> = Promise.resolve();

  constructor(options: RebalancerLoopOptions, sweeper: Sweeper) {
    this.#options = options;
    this.#sweeper = sweeper;
  }

  /** Requests a sweep soon. Requests during a sweep cause one more. */
  request(): void {
    if (this.#request === 'none') this.#request = 'new';
  }

  /** A node has joined. Nodes often start together, so the next sweep waits for the others. */
  joined(): void {
    const { runtime, joinDelayMs = 0 } = this.#options;
    this.#joinsEndMs = runtime.now() + joinDelayMs;
    this.#hasJoin = true;
  }

  /** The first servers of a new cluster have taken all places, whatever their zones. That is mended at any interval. */
  foundedWithLabels(): void {
    this.#hasFounding = true;
  }

  reconcile(pass: Pass): void {
    const { metadata, intervalMs, kickDelayMs } = this.#options;
    if (pass.isRunning('sweep')) return;
    if (intervalMs === 0 && !(metadata.acting && this.#hasWork())) {
      this.#request = 'none';
      this.#dueMs = undefined;
      this.#measureMoves(pass);
      return;
    }
    if (this.#request === 'new') {
      this.#request = 'scheduled';
      this.#dueMs = pass.nowMs + kickDelayMs;
    }
    if (!pass.isDue((this.#dueMs ??= pass.nowMs + this.#pauseMs()))) return;
    if (this.#joinWaits < JOIN_WAITS_MAX && !pass.isDue(this.#joinsEndMs)) {
      this.#joinWaits++;
      this.#dueMs = this.#joinsEndMs;
      return;
    }
    this.#joinWaits = 0;
    this.#request = 'none';
    this.#dueMs = undefined;
    if (metadata.acting) pass.start('sweep', () => (this.#lastSweep = this.#sweep()));
    else pass.runAt((this.#dueMs = pass.nowMs + intervalMs));
  }

  #hasWork(): boolean {
    const { metadata, strays } = this.#options;
    return this.#hasJoin || hasRequests(metadata.state) || (strays().lackingSpace ?? []).length > 0;
  }

  /** A move that an operator has started may stall too, while no sweep runs. */
  #measureMoves(pass: Pass): void {
    const { metadata } = this.#options;
    if (!metadata.acting || !pass.isDue(this.#nextMeasureMs) || movesInFlight(metadata.state).length === 0) return;
    this.#nextMeasureMs = pass.nowMs + this.#pauseMs();
    pass.start('measure', () => this.#sweeper.measure());
  }

  #pauseMs(): number {
    const { intervalMs, kickDelayMs } = this.#options;
    const soonMs = PATIENCE_KICKS * kickDelayMs;
    if (intervalMs === 0) return soonMs;
    return this.#sweeper.awaitsTarget ? Math.min(intervalMs, soonMs) : intervalMs;
  }

  async #sweep(): Promise<void> {
    const sweeper = this.#sweeper;
    const joinsEndMs = this.#joinsEndMs;
    const { outcome, placement } = await (this.#options.intervalMs === 0 && !this.#hasFounding
      ? sweeper.sweepRequested()
      : sweeper.sweepOnce());
    const isDone = outcome === 'nothing' && placement !== 'moving' && !this.#options.metadata.state.movesPaused;
    if (isDone && joinsEndMs === this.#joinsEndMs) this.#hasJoin = this.#hasFounding = false;
  }

  /** Forgets the time of the next sweep, and waits for a running one. */
  async reset(): Promise<void> {
    this.#dueMs = undefined;
    await this.#lastSweep;
  }
}

/** Whether a removal or a change of the replication factor waits for moves. */
function hasRequests(state: MetadataState): boolean {
  const isDraining = (node: number): boolean => state.topology.nodes.get(node)?.state === 'draining';
  return lacksVoters(state) || [...state.targets.values()].some(({ voters }) => voters.some(isDraining));
}

/** A rebalancer with a loop of its own, for use outside a `ClusterNode`. A node sweeps in its reconcile loop. */
export class RebalancerLoop extends Sweeper {
  readonly #loop: ReconcileLoop;
  readonly #schedule: SweepSchedule;
  readonly #options: RebalancerLoopOptions;

  constructor(options: RebalancerLoopOptions) {
    super(options);
    this.#options = options;
    this.#loop = new ReconcileLoop(options.runtime);
    this.#schedule = new SweepSchedule(options, this);
  }

  /** Sweeps until the signal is aborted; never rejects. The first sweep comes a full interval after the start. */
  async run(signal: AbortSignal): Promise<void> {
    if (signal.aborted) return;
    this.metrics.up = 1;
    this.#loop.run([(pass) => this.#schedule.reconcile(pass)], signal);
    await new Promise((resolve) => onAbort(signal, () => resolve(undefined)));
    await this.#schedule.reset();
    this.metrics.up = 0;
  }

  /** Completes a join while the loop does not run: groups get the replicas that they lack, and nothing else moves. */
  async fillVacancies(signal: AbortSignal): Promise<void> {
    const { runtime, metadata, kickDelayMs, joinDelayMs = 0 } = this.#options;
    for (let waitMs = joinDelayMs; metadata.acting; waitMs = kickDelayMs) {
      // It rejects only when the signal aborts, which is not an error.
      await delay(runtime, waitMs, signal).catch(() => undefined);
      if (signal.aborted || (await this.sweepRequested()).outcome === 'nothing') return;
    }
  }

  /** Requests a sweep soon. Kicks during a sweep cause one more. */
  kick(): void {
    this.#schedule.request();
    this.#loop.wake();
  }

  /** A node has joined, so the next sweep waits for further nodes. `sweepOnce` does not wait. */
  joined(): void {
    this.#schedule.joined();
  }
}
