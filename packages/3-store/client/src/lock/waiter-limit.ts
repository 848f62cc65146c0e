import { onAbort } from '@flotilla/runtime';

interface Waiters {
  admitted: number;
  /** Admits a waiter; in order of arrival. */
  readonly backlog: Set<() => void>;
}

/** Limits how many waiters of each queue take a step at once. The others wait here, in order. */
export class WaiterLimit {
  readonly #max: number;
  readonly #queues = new Map<string, Waiters>();

  constructor(max: number) {
    this.#max = max;
  }

  /** Runs `step` when the limit allows it. Rejects with the signal's reason if that aborts first. */
  async run<T>(queue: string, signal: AbortSignal, step: () => Promise<T>): Promise<T> {
    const waiters = this.#queues.get(queue) ?? { admitted: 0, backlog: new Set() };
    this.#queues.set(queue, waiters);
    if (waiters.admitted < this.#max) waiters.admitted++;
    else await admission(waiters, signal);
    try {
      return await step();
    } finally {
      const [next] = waiters.backlog;
      if (next !== undefined) next();
      else if (--waiters.admitted === 0) this.#queues.delete(queue);
    }
  }
}

function admission({ backlog }: Waiters, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const admit = (): void => {
      backlog.delete(admit);
      forget();
      resolve();
    };
    backlog.add(admit);
    const forget = onAbort(signal, () => {
      backlog.delete(admit);
      reject(signal.reason);
    });
  });
}
