import { Worker } from 'node:worker_threads';
import { decodeError, internalError, shown } from '@flotilla/errors/internal';
import {
  type Names,
  type Notice,
  type Question,
  SHARED,
  type ThreadMessage,
  type ThreadSettings,
} from './thread-messages.js';

/** By default it may grow to about 200 MiB in each thread, and a call's garbage is small. */
const YOUNG_GENERATION_MIB = 12;

/** One thread for tenants, as its member sees it. */
export class TenantThread {
  /** Resolves once it has imported the module. */
  readonly started: Promise<Names>;
  isAlive: boolean = true;
  readonly #worker: Worker;
  readonly #shared = new Int32Array(new SharedArrayBuffer(SHARED.length * Int32Array.BYTES_PER_ELEMENT));
  #hasExited = false;
  #waiting: PromiseWithResolvers<unknown> | undefined;

  constructor(source: string, settings: Omit<ThreadSettings, 'shared'>) {
    // It gets the flags of the program, whose loaders the module may need.
    this.#worker = new Worker(source, {
      eval: true,
      workerData: { ...settings, shared: this.#shared },
      resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MIB },
    });
    this.started = this.#nextAnswer() as Promise<Names>;
    this.#worker.on('message', (message: ThreadMessage) => {
      const answer = message?.answer;
      if (answer === undefined) return;
      if ('error' in answer) this.#waiting?.reject(decodeError(answer.error));
      else this.#waiting?.resolve(answer.value);
    });
    this.#worker.on('error', (cause: Error) => {
      // No call may be waiting, as after an unhandled rejection.
      process.emitWarning(`a thread for tenants has ended: ${cause?.stack ?? shown(cause)}`);
      this.#ended(cause?.message, cause);
    });
    this.#worker.on('exit', (code: number) => {
      // Deno reports the exit at once, and lets a busy thread run on.
      this.#hasExited = !('deno' in process.versions);
      this.#ended(`its exit code is ${code}`);
    });
  }

  /** The index of the call that it is running, also after `stop`; undefined between calls. */
  get runningCall(): number | undefined {
    const number = this.#hasExited ? 0 : Atomics.load(this.#shared, SHARED.running);
    return number === 0 ? undefined : number - 1;
  }

  get isReleasing(): boolean {
    return Atomics.load(this.#shared, SHARED.releasesLeft) > 0;
  }

  /** Only recursive SQL notices it. */
  interrupt(call: number): void {
    Atomics.store(this.#shared, SHARED.interrupted, call + 1);
  }

  /** Ask one question at a time. */
  ask<T>(question: Question): Promise<T> {
    const answer = this.#nextAnswer();
    Atomics.store(this.#shared, SHARED.interrupted, 0);
    if (this.isAlive) this.#worker.postMessage(question, []);
    else this.#ended('it was stopped');
    return answer as Promise<T>;
  }

  tell(notice: Notice): void {
    if (notice.kind === 'release') Atomics.add(this.#shared, SHARED.releasesLeft, 1);
    if (this.isAlive) this.#worker.postMessage(notice, []);
  }

  /** That ends no statement of SQLite, and on Deno no JavaScript either, so the thread may go on for a while. */
  stop(): void {
    this.#ended('it was stopped');
    this.#worker.unref();
    void this.#worker.terminate();
  }

  #nextAnswer(): Promise<unknown> {
    return (this.#waiting = Promise.withResolvers()).promise;
  }

  #ended(why: string, cause?: Error): void {
    this.isAlive = false;
    this.#waiting?.reject(internalError(`the thread of a tenant has ended: ${why}`, { cause, outcome: 'definite' }));
  }
}
