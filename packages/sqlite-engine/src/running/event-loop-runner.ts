import { type Runtime, turn } from '@flotilla/runtime';
import type { Run } from '@flotilla/tenants/internal';
import type { EngineRun } from './tenant-engine.js';

/** After this much work, messages and timers get their turn (ms). */
const SLICE_MS = 8;

/** Runs an engine on the event loop, a few runs in each turn. */
export class EventLoopRunner {
  readonly #runtime: Runtime;
  #usedMs = 0;
  #pause: Promise<void> | undefined;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  async run(work: () => EngineRun): Promise<Run> {
    const run = await this.#inSlice(work);
    return { ...run, nextChunk: () => this.#inSlice(() => run.nextChunk()) };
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
