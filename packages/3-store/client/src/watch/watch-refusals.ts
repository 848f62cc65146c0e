import { type FlotillaError, isFlotillaError, WATCHES_OF_CONNECTION } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import { exceedsWatches } from '../request/retry-rules.js';

/** Refusals count as one series unless they pause for `gap`, and a follower fails once that has lasted (ms). */
const SERIES_MS = { patience: 10_000, gap: 30_000 };
/** For this long after an outage, a token's watches may still be counted on its former connection (ms). */
const FORMER_CONNECTION_MS = 120_000;

/** Decides when a follower that meets the limit on watches gives up. It must not stand still without an error. */
export class WatchRefusals {
  readonly #runtime: Runtime;
  #series = { since: 0, last: -Infinity };
  #outageAt = -Infinity;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  noteOutage(): void {
    this.#outageAt = this.#runtime.now();
  }

  /** The follower has got on. */
  reset(): void {
    this.#series.last = -Infinity;
  }

  /** Takes each error after which the follower would try again. */
  isFinal(error: FlotillaError): boolean {
    if (!exceedsWatches(error)) {
      this.noteOutage();
      return false;
    }
    const now = this.#runtime.now();
    this.#series = { since: now - this.#series.last < SERIES_MS.gap ? this.#series.since : now, last: now };
    const isOfConnection = isFlotillaError(error, 'Overloaded') && error.details.resource === WATCHES_OF_CONNECTION;
    const mayPass = !isOfConnection && now - this.#outageAt < FORMER_CONNECTION_MS;
    return !mayPass && now - this.#series.since >= SERIES_MS.patience;
  }
}
