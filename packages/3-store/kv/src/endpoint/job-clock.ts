import type { Runtime } from '@flotilla/runtime';

const RESOLVED = Promise.resolve();

/** Reads the clock once per job. For all requests of one frame, that would cost more than counting them. */
export class JobClock {
  readonly #runtime: Runtime;
  readonly #expire = (): void => {
    this.#isFresh = false;
  };
  #now = 0;
  #isFresh = false;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  now(): number {
    if (!this.#isFresh) {
      this.#now = this.#runtime.now();
      this.#isFresh = true;
      void RESOLVED.then(this.#expire);
    }
    return this.#now;
  }
}
