import { Worker } from 'node:worker_threads';
import { decodeError } from '@flotilla/errors';
import { internalError, shown } from '@flotilla/errors/internal';
import type { Answer, Names, Notice, Question, ThreadSettings } from './thread-messages.js';

/** One thread for tenants, as its member sees it. */
export class TenantThread {
  /** Resolves once it has imported the module. */
  readonly started: Promise<Names>;
  isAlive: boolean = true;
  readonly #worker: Worker;
  #waiting: PromiseWithResolvers<unknown> | undefined;

  constructor(source: string, settings: ThreadSettings) {
    // It gets the flags of the program, whose loaders the module may need.
    this.#worker = new Worker(source, { eval: true, workerData: settings });
    this.started = this.#nextAnswer() as Promise<Names>;
    this.#worker.on('message', (answer: Answer) => {
      if ('error' in answer) this.#waiting?.reject(decodeError(answer.error));
      else this.#waiting?.resolve(answer.value);
    });
    this.#worker.on('error', (cause: Error) => {
      // No call may be waiting, as after an unhandled rejection.
      process.emitWarning(`a thread for tenants has ended: ${cause?.stack ?? shown(cause)}`);
      this.#ended(cause?.message, cause);
    });
    this.#worker.on('exit', (code: number) => this.#ended(`its exit code is ${code}`));
  }

  /** Ask one question at a time. */
  ask<T>(question: Question): Promise<T> {
    const answer = this.#nextAnswer();
    if (this.isAlive) this.#worker.postMessage(question, []);
    else this.#ended('it was stopped');
    return answer as Promise<T>;
  }

  tell(notice: Notice): void {
    if (this.isAlive) this.#worker.postMessage(notice, []);
  }

  /** A statement of SQLite cannot be interrupted, so the thread may go on for a while. */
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
