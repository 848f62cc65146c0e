import type { LogEngine } from '../log-engine.js';
import { invalid } from '../storage-errors.js';

/**
 * The open logs of a node's workers. Each log can be opened once, and all are closed together. Implements `log` and
 * part of `close` of a NodeStorage.
 */
export class OpenLogs {
  readonly #open: (worker: number) => Promise<LogEngine>;
  readonly #logs = new Map<number, Promise<LogEngine>>();
  #closed: Promise<void> | undefined;

  /** @param open - Opens a worker's log. Never called twice at a time for the same worker. */
  constructor(open: (worker: number) => Promise<LogEngine>) {
    this.#open = open;
  }

  /**
   * Opens the log of a worker. After a failure, it can be tried again.
   *
   * @throws InvalidArgument if `worker` is not a safe integer ≥ 0, its log is already open, or the storage is closed;
   * otherwise any error of `open`
   */
  async open(worker: number): Promise<LogEngine> {
    if (!Number.isSafeInteger(worker) || worker < 0) throw invalid('worker', `must be an integer ≥ 0, got ${worker}`);
    if (this.#closed !== undefined) throw closed();
    if (this.#logs.has(worker)) throw invalid('worker', `the log of worker ${worker} is already open`);
    const opening = this.#open(worker);
    this.#logs.set(worker, opening);
    try {
      const log = await opening;
      if (this.#closed === undefined) return log;
    } catch (error) {
      this.#logs.delete(worker);
      throw error;
    }
    await this.#closed;
    throw closed();
  }

  /**
   * Closes all logs, including those that are still being opened.
   *
   * @throws the first error, after trying to close all
   */
  close(): Promise<void> {
    this.#closed ??= this.#closeAll();
    return this.#closed;
  }

  async #closeAll(): Promise<void> {
    const closings = await Promise.allSettled(
      [...this.#logs.values()].map(async (opening) => {
        const [opened] = await Promise.allSettled([opening]);
        if (opened.status === 'fulfilled') await opened.value.close();
      }),
    );
    for (const closing of closings) if (closing.status === 'rejected') throw closing.reason;
  }
}

const closed = (): Error => invalid('worker', 'the storage is closed');
