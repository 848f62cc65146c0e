import { timedOut } from '@flotilla/errors/internal';
import type { Checked } from './interval-checks.js';

/** When a silent connection is probed, and when it is broken. */
export interface KeepAlive {
  /** A connection that received nothing for this long is probed, in ms. */
  readonly intervalMs: number;
  /**
   * The connection is broken after this many intervals without a byte. Intervals are counted instead of time, so that a
   * process that was paused asks first. A connection with several channels is also broken if a single one does not
   * answer for that long.
   */
  readonly missedMax: number;
}

/** The connection whose peer may fall silent. */
export interface LivenessHost {
  readonly address: string;
  /** The answer to a ping gets one round trip more time. */
  readonly flow: { readonly roundTripMs: number };
  /** @param missed Number of intervals without a byte, ≥ 1. */
  ask(missed: number): void;
  /** Called once in each interval. Returns an error if a single channel has stalled. */
  checkChannels(): Error | undefined;
  break(error: Error): void;
}

/** Detects a silent peer. Counts intervals instead of time, so that a process that was paused asks first. */
export class Liveness implements Checked {
  readonly #keepAlive: KeepAlive;
  readonly #host: LivenessHost;
  #heard = false;
  #missed = 0;

  constructor(keepAlive: KeepAlive, host: LivenessHost) {
    this.#keepAlive = keepAlive;
    this.#host = host;
  }

  /** Something was received. */
  heard(): void {
    this.#heard = true;
  }

  check(): void {
    this.#missed = this.#heard ? 0 : this.#missed + 1;
    this.#heard = false;
    const error = this.#silenceError() ?? this.#host.checkChannels();
    if (error !== undefined) this.#host.break(error);
    else if (this.#missed > 0) this.#host.ask(this.#missed);
  }

  #silenceError(): Error | undefined {
    const { intervalMs, missedMax } = this.#keepAlive;
    const { address, flow } = this.#host;
    if (this.#missed <= missedMax + Math.floor(flow.roundTripMs / intervalMs)) return undefined;
    const ms = intervalMs * this.#missed;
    return timedOut('keep-alive', ms, {
      message: `${address} sent nothing for ${ms} ms, not even an answer to a ping`,
    });
  }
}
