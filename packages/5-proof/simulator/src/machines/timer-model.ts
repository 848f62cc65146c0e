import { violated } from '../invariants/invariant.js';
import { callText, type DrawnCall } from './call-outcome.js';
import type { Run } from './watched-machine.js';

/** A timer, with the call that it makes. */
export interface WaitingTimer {
  readonly id: string;
  readonly atMs: number;
  readonly call: DrawnCall;
}

/** The timers of one instance, as the runs that count have left them. Its methods throw InvariantViolation. */
export class TimerModel {
  readonly #waiting = new Map<string, WaitingTimer>();
  /** Those that have failed or were set aside. */
  readonly #kept = new Map<string, WaitingTimer>();

  /** The earliest first, and those of one time in the order in which they were set. */
  get waiting(): readonly WaitingTimer[] {
    return [...this.#waiting.values()].sort((one, other) => one.atMs - other.atMs);
  }

  has(id: string): boolean {
    return this.#waiting.has(id);
  }

  /** Adds a timer that no command has set. */
  add(timer: WaitingTimer): void {
    this.#waiting.set(timer.id, timer);
  }

  /** Takes a waiting timer out because it runs. @param clockMs The latest time that any clock has shown */
  take(id: string, clockMs: number): WaitingTimer {
    const timer = this.#waiting.get(id) as WaitingTimer;
    if (timer.atMs > clockMs) violated('timers', `${callText(timer.call)} ran ${timer.atMs - clockMs} ms early`);
    this.#waiting.delete(id);
    return timer;
  }

  /** A timer that was taken out is kept as failed work. */
  keep(timer: WaitingTimer): void {
    this.#kept.set(timer.id, timer);
  }

  /** Takes a kept timer out; undefined if there is none with this id. */
  takeKept(id: string): WaitingTimer | undefined {
    const timer = this.#kept.get(id);
    this.#kept.delete(id);
    return timer;
  }

  /** Lets the run of a call count. */
  apply(call: DrawnCall, { timerSteps, removesInstance }: Run): void {
    for (const step of timerSteps) {
      if (step.kind === 'schedule') this.#waiting.set(step.id, step);
      else if ((this.#waiting.delete(step.id) || this.#kept.delete(step.id)) !== step.wasWaiting) {
        violated('timers', `in ${callText(call)}, cancel wrongly returned ${step.wasWaiting}`);
      }
    }
    if (removesInstance) for (const timers of [this.#waiting, this.#kept]) timers.clear();
  }
}
