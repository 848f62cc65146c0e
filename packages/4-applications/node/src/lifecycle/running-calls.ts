import { AsyncLocalStorage } from 'node:async_hooks';
import type { CallGate } from '@flotilla/client/internal';
import { shutdown } from '@flotilla/errors/internal';

/** Set while code runs that a stop waits for, such as an effect. */
const awaitedBy = new AsyncLocalStorage<RunningCalls>();

/** The calls that a program has made on the server inside it. A stop refuses new ones, and waits for the others. */
export class RunningCalls implements CallGate {
  #count = 0;
  #drained: PromiseWithResolvers<void> | undefined;

  get count(): number {
    return this.#count;
  }

  checkOpen(): void {
    if (this.#drained === undefined || awaitedBy.getStore() === this) return;
    throw shutdown('this member was stopped', { outcome: 'definite' });
  }

  async run<T>(call: () => Promise<T>): Promise<T> {
    this.checkOpen();
    this.#count++;
    try {
      return await call();
    } finally {
      if (--this.#count === 0) this.#drained?.resolve();
    }
  }

  admitCallsOf<T>(work: () => T): T {
    return awaitedBy.run(this, work);
  }

  /** Refuses new calls from now on, and resolves when none is running. */
  drain(): Promise<void> {
    this.#drained ??= Promise.withResolvers();
    if (this.#count === 0) this.#drained.resolve();
    return this.#drained.promise;
  }
}
