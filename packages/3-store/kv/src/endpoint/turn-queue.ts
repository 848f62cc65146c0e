import type { Runtime } from '@flotilla/runtime';
import { Queue } from '@flotilla/transport/internal';

/**
 * Runs jobs in order, and only so many in one turn of the event loop. Heartbeats and writes run between the turns,
 * however many visitors want something at once.
 */
export class TurnQueue {
  readonly #runtime: Pick<Runtime, 'nextTurn'>;
  readonly #jobsPerTurn: number;
  readonly #waiting = new Queue<() => void>();
  /** Refilled only when it has run out, so that a quiet server schedules hardly any turns. */
  #budget: number;
  #isScheduled = false;

  constructor(runtime: Pick<Runtime, 'nextTurn'>, jobsPerTurn: number) {
    this.#runtime = runtime;
    this.#jobsPerTurn = this.#budget = jobsPerTurn;
  }

  /** Runs a job now, or in a later turn. The job must not throw. */
  run(job: () => void): void {
    this.#waiting.push(job);
    this.#runWaiting();
  }

  #runWaiting(): void {
    while (this.#budget > 0 && this.#waiting.length > 0) {
      this.#budget--;
      this.#waiting.shift()?.();
    }
    if (this.#budget > 0 || this.#isScheduled) return;
    this.#isScheduled = true;
    this.#runtime.nextTurn(() => {
      this.#isScheduled = false;
      this.#budget = this.#jobsPerTurn;
      this.#runWaiting();
    });
  }
}
