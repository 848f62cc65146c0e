import { SLICE_MS, type Steps } from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';

/**
 * User code cannot be interrupted, so messages and heartbeats pile up during a long step. The jobs then rest for this
 * share of the step's time, in which the node works off that backlog.
 */
const REST_SHARE = 0.1;

/**
 * Calls a function in the member's own asynchronous context, and not in that of the request that happened to wake it.
 */
export type InOwnContext = <T>(run: () => T) => T;

export const IN_ANY_CONTEXT: InOwnContext = (run) => run();

interface Job {
  readonly queue: string;
  readonly steps: Steps;
  readonly fail: (error: unknown) => void;
  /** The rejection of the promise that it waited for. */
  rejection: { readonly error: unknown } | undefined;
  next: Job | undefined;
}

/**
 * Runs user code and other long work in slices, so that no burst of calls delays heartbeats. The jobs of one queue run
 * one after another, and the queues take turns.
 */
export class JobQueues {
  readonly #runtime: Runtime;
  readonly #inOwnContext: InOwnContext;
  /** The last job of each queue that has any. */
  readonly #last = new Map<string, Job>();
  readonly #runnable = new Set<Job>();
  #spentMs = 0;
  /** Set while jobs run, and during a pause. */
  #isBusy = false;

  constructor(runtime: Runtime, inOwnContext: InOwnContext = IN_ANY_CONTEXT) {
    this.#inOwnContext = inOwnContext;
    this.#runtime = runtime;
  }

  /** The job may run before this returns. What it throws goes to `fail`. */
  add(queue: string, steps: Steps, fail: (error: unknown) => void): void {
    const job: Job = { queue, steps, fail, rejection: undefined, next: undefined };
    const last = this.#last.get(queue);
    this.#last.set(queue, job);
    if (last === undefined) this.#wake(job);
    else last.next = job;
  }

  #wake(job: Job): void {
    this.#runnable.add(job);
    if (!this.#isBusy) this.#run();
  }

  #run(): void {
    this.#isBusy = true;
    const since = this.#runtime.now() - this.#spentMs;
    for (const job of this.#runnable) {
      this.#runnable.delete(job);
      this.#inOwnContext(() => this.#step(job));
      this.#spentMs = this.#runtime.now() - since;
      if (this.#spentMs >= SLICE_MS) return this.#pause();
    }
    this.#isBusy = false;
  }

  #pause(): void {
    const restMs = REST_SHARE * this.#spentMs;
    this.#spentMs = 0;
    if (restMs < SLICE_MS) this.#runtime.nextTurn(() => this.#run());
    else this.#runtime.setTimer(restMs, () => this.#run());
  }

  #step(job: Job): void {
    const { steps, rejection } = job;
    job.rejection = undefined;
    try {
      const step = rejection === undefined ? steps.next() : steps.throw(rejection.error);
      if (step.done !== true) return this.#continueAfter(job, step.value);
    } catch (error) {
      job.fail(error);
    }
    if (job.next === undefined) this.#last.delete(job.queue);
    else this.#runnable.add(job.next);
  }

  #continueAfter(job: Job, awaited: Promise<unknown> | undefined): void {
    if (awaited === undefined) this.#runnable.add(job);
    else void awaited.catch((error: unknown) => (job.rejection = { error })).then(() => this.#wake(job));
  }
}
