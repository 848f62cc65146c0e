import { timedOut } from '@flotilla/errors/internal';
import type { Runtime, Timer } from '@flotilla/runtime';
import type { KeepAlive } from './options.js';

/** Actions for a silent peer. */
export interface LivenessActions {
  /** The measured round trip, in ms. The answer to a ping gets that much more time. */
  roundTripMs(): number;
  /** @param missed Number of intervals without a byte, ≥ 1. */
  ask(missed: number): void;
  timedOut(error: Error): void;
}

/** Detects a silent peer. Counts intervals instead of time, so that a process that was paused asks first. */
export class Liveness {
  readonly #runtime: Runtime;
  readonly #keepAlive: KeepAlive;
  readonly #address: string;
  readonly #actions: LivenessActions;
  #timer: Timer;
  #heard = false;
  #missed = 0;

  constructor(runtime: Runtime, keepAlive: KeepAlive, address: string, actions: LivenessActions) {
    this.#runtime = runtime;
    this.#keepAlive = keepAlive;
    this.#address = address;
    this.#actions = actions;
    this.#timer = this.#arm();
  }

  /** Something was received. */
  heard(): void {
    this.#heard = true;
  }

  stop(): void {
    this.#timer.cancel();
  }

  #arm(): Timer {
    return this.#runtime.setTimer(this.#keepAlive.intervalMs, () => this.#check());
  }

  #check(): void {
    this.#missed = this.#heard ? 0 : this.#missed + 1;
    this.#heard = false;
    const { intervalMs, missedMax } = this.#keepAlive;
    if (this.#missed > missedMax + Math.floor(this.#actions.roundTripMs() / intervalMs)) {
      const ms = intervalMs * this.#missed;
      this.#actions.timedOut(
        timedOut('keep-alive', ms, {
          message: `${this.#address} sent nothing for ${ms} ms, not even an answer to a ping`,
        }),
      );
      return;
    }
    if (this.#missed > 0) this.#actions.ask(this.#missed);
    this.#timer = this.#arm();
  }
}
