import { notReady } from '@flotilla/errors/internal';
import type { Call } from '@flotilla/protocol/internal';
import type { ReadJob } from './jobs.js';
import type { QueryHistory } from './query-history.js';
import { RECURSION_MS, type Run, type RunWatch } from './runner.js';
import type { StuckCalls } from './stuck-calls.js';

/** What a member remembers of its calls. */
export interface CallMemory {
  readonly queries: QueryHistory;
  readonly stuck: StuckCalls;
}

/** Ends the queries of one batch that nobody waits for, and notes how they have run. Each job has one call. */
export class QueryWatch implements RunWatch {
  /** See `RunSpec`. A thread can be told when nobody waits any more, so only the event loop needs a limit. */
  readonly recursionMs: number;
  readonly #memory: CallMemory;
  readonly #key: string;
  readonly #pages: number;
  readonly #jobs: readonly ReadJob[];
  #wasInterrupted = false;

  /** @param blocks See `TenantRunner` */
  constructor(
    memory: CallMemory,
    { key, pages }: { readonly key: string; readonly pages: number },
    jobs: readonly ReadJob[],
    blocks: boolean,
  ) {
    this.#memory = memory;
    this.#key = key;
    this.#pages = pages;
    this.#jobs = jobs;
    const isRepeat = blocks && jobs.some((_, at) => memory.queries.wasUnended(key, this.#callAt(at)));
    this.recursionMs = !blocks ? Infinity : isRepeat ? RECURSION_MS.repeatedQuery : RECURSION_MS.query;
  }

  checkBeforeRun(): void {
    if (this.#jobs.length > 0 && !this.#jobs.some((job) => job.isWanted()))
      throw notReady('nobody waits for the query');
  }

  isWanted(call: number): boolean {
    if (this.#jobs[call]?.isWanted() === true) return true;
    this.#wasInterrupted = true;
    this.#memory.queries.note(this.#key, this.#callAt(call), this.#pages, Infinity);
    return false;
  }

  threadGivenUp(call: number, isStillRunning: () => boolean): void {
    this.#memory.stuck.note(this.#key, this.#callAt(call), isStillRunning);
  }

  /** A batch ends with its first slow call, so its time is that of the last. */
  ended({ outcomes, runMs = 0 }: Pick<Run, 'outcomes' | 'runMs'>): void {
    if (outcomes.length === 0 || this.#wasInterrupted) return;
    const ms = runMs >= this.recursionMs ? Infinity : runMs;
    this.#memory.queries.note(this.#key, this.#callAt(outcomes.length - 1), this.#pages, ms);
  }

  #callAt(index: number): Call {
    return this.#jobs[index]?.calls[0] as Call;
  }
}
