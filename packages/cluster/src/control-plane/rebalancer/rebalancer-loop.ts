import { onAbort } from '@flotilla/runtime';
import { type Pass, ReconcileLoop } from '../control/reconcile-loop.js';
import { type RebalancerLoopOptions, Sweeper } from './sweeper.js';

/** Joins postpone a sweep at most this many times, so that repairs go on while nodes keep joining. */
const JOIN_WAITS_MAX = 10;

/**
 * Decides when to sweep: an interval after the start or after the last sweep, and soon after a request. Only the leader
 * of group 0 sweeps, and a missed sweep is not made up.
 */
export class SweepSchedule {
  readonly #options: RebalancerLoopOptions;
  readonly #sweeper: Sweeper;
  #dueMs: number | undefined;
  #request: 'none' | 'new' | 'scheduled' = 'none';
  #joinsEndMs = 0;
  #joinWaits = 0;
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
  }

  reconcile(pass: Pass): void {
    const { metadata, intervalMs, kickDelayMs } = this.#options;
    if (pass.isRunning('sweep')) return;
    if (this.#request === 'new') {
      this.#request = 'scheduled';
      this.#dueMs = pass.nowMs + kickDelayMs;
    }
    if (!pass.isDue((this.#dueMs ??= pass.nowMs + intervalMs))) return;
    if (this.#joinWaits < JOIN_WAITS_MAX && !pass.isDue(this.#joinsEndMs)) {
      this.#joinWaits++;
      this.#dueMs = this.#joinsEndMs;
      return;
    }
    this.#joinWaits = 0;
    this.#request = 'none';
    this.#dueMs = undefined;
    if (metadata.acting) pass.start('sweep', () => (this.#lastSweep = this.#sweeper.sweepOnce()));
    else pass.runAt((this.#dueMs = pass.nowMs + intervalMs));
  }

  /** Forgets the time of the next sweep, and waits for a running one. */
  async reset(): Promise<void> {
    this.#dueMs = undefined;
    await this.#lastSweep;
  }
}

/** A rebalancer with a loop of its own, for use outside a `ClusterNode`. A node sweeps in its reconcile loop. */
export class RebalancerLoop extends Sweeper {
  readonly #loop: ReconcileLoop;
  readonly #schedule: SweepSchedule;

  constructor(options: RebalancerLoopOptions) {
    super(options);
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
