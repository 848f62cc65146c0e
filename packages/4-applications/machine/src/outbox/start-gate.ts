import { SLICE_MS } from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';

/**
 * Spreads the starts of effects over the turns of the event loop, so that heartbeats get out between them. Each start
 * has a task of its own. So the time also counts that an effect computes after awaiting something that was ready.
 */
export class StartGate {
  readonly #runtime: Pick<Runtime, 'now' | 'nextTurn'>;
  /** When the first effect of this turn started. */
  #since: number | undefined;

  constructor(runtime: Pick<Runtime, 'now' | 'nextTurn'>) {
    this.#runtime = runtime;
  }

  /** Resolves when one effect may start. */
  pass(): Promise<void> {
    return new Promise((resolve) => this.#queue(resolve));
  }

  #queue(start: () => void): void {
    const runtime = this.#runtime;
    runtime.nextTurn(() => {
      if (this.#since === undefined) {
        this.#since = runtime.now();
        runtime.nextTurn(() => (this.#since = undefined));
      } else if (runtime.now() - this.#since >= SLICE_MS) {
        return this.#queue(start);
      }
      start();
    });
  }
}
