import type { Runtime } from '@flotilla/runtime';
import type { LoopMetrics } from './loop-metrics.js';

/** Time budget of one turn (ms). Applying has a second budget of the same length. */
export const TURN_BUDGET_MS = 2;

/** What the scheduler needs from its loop. */
export interface ScheduledLoop {
  readonly isRunning: () => boolean;
  readonly turn: (startedAtMs: number) => void;
  readonly threw: (error: unknown) => void;
  readonly hasWork: () => boolean;
  /** Sets the timer for the next tick, if a group needs one. */
  readonly armTick: () => void;
}

/** Decides when a loop takes its turns. They never nest, and at most one is scheduled. */
export class TurnScheduler {
  readonly #runtime: Runtime;
  readonly #metrics: LoopMetrics;
  readonly #loop: ScheduledLoop;
  #scheduled = false;
  #inTurn = false;
  readonly #scheduledTurn = (): void => this.#takeTurn();

  constructor(runtime: Runtime, metrics: LoopMetrics, loop: ScheduledLoop) {
    this.#runtime = runtime;
    this.#metrics = metrics;
    this.#loop = loop;
  }

  wake(): void {
    if (!this.#loop.isRunning()) return;
    this.#loop.armTick();
    if (this.#scheduled || this.#inTurn) return;
    this.#scheduled = true;
    this.#runtime.nextTurn(this.#scheduledTurn);
  }

  /**
   * Takes the turn within the event that brings its work. One that is scheduled comes first, and so keeps its budget.
   */
  turnNow(): void {
    if (this.#scheduled || this.#inTurn) this.wake();
    else this.#takeTurn();
  }

  #takeTurn(): void {
    this.#scheduled = false;
    if (!this.#loop.isRunning()) return;
    const startedAt = this.#runtime.now();
    this.#inTurn = true;
    try {
      this.#loop.turn(startedAt);
    } catch (error) {
      this.#loop.threw(error);
    } finally {
      this.#inTurn = false;
    }
    this.#metrics.iterations++;
    this.#metrics.lastIterationDurationSeconds = (this.#runtime.now() - startedAt) / 1000;
    if (this.#loop.hasWork()) {
      if (this.#runtime.now() - startedAt >= TURN_BUDGET_MS) this.#metrics.budgetExhausted++;
      this.wake();
    } else {
      this.#loop.armTick();
    }
  }
}
