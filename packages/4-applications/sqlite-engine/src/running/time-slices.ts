import { type Runtime, turn } from '@flotilla/runtime';
import type { Run } from '@flotilla/tenants/internal';
import { hasMoreChunks, HeldChanges } from './held-changes.js';
import type { EngineRun } from './engine-run.js';

/** After this much work, messages and timers get their turn (ms). */
const SLICE_MS = 8;

/** Runs an engine on the event loop, a few runs in each turn. */
export class TimeSlices {
  readonly #runtime: Runtime;
  readonly #held = new HeldChanges(() => this.#waiting.splice(0).forEach((wake) => wake()));
  readonly #waiting: (() => void)[] = [];
  #usedMs = 0;
  #pause: Promise<void> | undefined;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** @param name That of its first call */
  async run(name: string, work: () => EngineRun): Promise<Run> {
    for (;;) {
      const run = await this.#inSlice(() => (this.#held.isFull(name) ? undefined : this.#counted(name, work())));
      if (run !== undefined) return run;
      if (this.#held.isFull(name)) await new Promise<void>((wake) => this.#waiting.push(wake));
    }
  }

  #counted(name: string, run: EngineRun): Run {
    const [uncount, staysOpen] = [this.#held.add(name, run), hasMoreChunks(run)];
    // Any number of runs may wait for the log, and their connections would be beyond the limit on open files.
    if (!staysOpen) run[Symbol.dispose]();
    return {
      ...run,
      nextChunk: () => this.#inSlice(() => run.nextChunk()),
      [Symbol.dispose]() {
        uncount();
        if (staysOpen) run[Symbol.dispose]();
      },
    };
  }

  async #inSlice<T>(work: () => T): Promise<T> {
    while (this.#usedMs > SLICE_MS) await (this.#pause ??= this.#nextTurn());
    const begun = this.#runtime.now();
    try {
      return work();
    } finally {
      this.#usedMs += this.#runtime.now() - begun;
    }
  }

  async #nextTurn(): Promise<void> {
    await turn(this.#runtime);
    this.#usedMs = 0;
    this.#pause = undefined;
  }
}
