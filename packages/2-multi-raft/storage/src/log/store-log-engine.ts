import { check, checkOptions, type FlotillaError, FUNCTION, isFlotillaError, record } from '@flotilla/errors/internal';
import { DURABILITY, type Durability } from '../files.js';
import type { GroupWrite, LogBatch, LogEngine, LogEngineStats, RecoveredGroup } from '../log-engine.js';
import { asStorageError, corrupt, failed, invalid } from '../storage-errors.js';
import { LogShape } from './log-shape.js';

/** Keeps a log in something with transactions, such as a database. It gets one call at a time. */
export interface LogStore {
  readonly durability: Durability;
  /** All groups with any stored data, in any order. Called once, before the first `write`. A gap is StorageCorrupt. */
  read(): readonly RecoveredGroup[] | Promise<readonly RecoveredGroup[]>;
  /**
   * Applies valid writes in their order and in one transaction, which is durable when the call ends. A group may occur
   * several times. Throw StorageFull if there is no space and nothing was written: the node then tries again. Any other
   * error stops the node.
   */
  write(writes: readonly GroupWrite[]): void | Promise<void>;
  /** Called once, after the last `write`. */
  close?(): void | Promise<void>;
}

/**
 * Makes a log engine of a store. The engine refuses invalid batches, keeps appends in order, merges those that wait
 * into one transaction, and turns the store's errors into typed ones. Its statistics count the data of entries, and no
 * files.
 *
 * @throws {FlotillaError} InvalidArgument for an incomplete store
 */
export function storeLogEngine(store: LogStore): LogEngine {
  const given = record('store', store);
  check('durability', given['durability'], DURABILITY);
  for (const method of ['read', 'write']) check(method, given[method], FUNCTION);
  checkOptions(store, { close: FUNCTION });
  return new StoreLogEngine(store);
}

/** What errors name as their path. */
const PATH = 'the log store';

interface Append {
  readonly batch: LogBatch;
  resolve(): void;
  reject(error: Error): void;
}

class StoreLogEngine implements LogEngine {
  readonly durability: Durability;
  readonly #store: LogStore;
  /** The log after all accepted appends, which the next batch must fit. */
  readonly #accepted = new LogShape();
  /** The log after the durable ones, to which a full disk sets `#accepted` back. */
  readonly #durable = new LogShape();
  readonly #waiting: Append[] = [];
  readonly #stats = { appends: 0, bytesWritten: 0, syncs: 0, segments: 0, diskBytes: 0 };
  #state: 'new' | 'recovering' | 'open' = 'new';
  #failure: FlotillaError | undefined;
  /** The end of the last queued call of the store. It never rejects. */
  #idle: Promise<unknown> = Promise.resolve();
  #closing: Promise<void> | undefined;

  constructor(store: LogStore) {
    this.durability = store.durability;
    this.#store = store;
  }

  async recover(): Promise<readonly RecoveredGroup[]> {
    if (this.#state !== 'new' || this.#closing !== undefined)
      throw failed('recover', PATH, 'the log is already recovered, or closed');
    this.#state = 'recovering';
    const groups = await this.#inOrder('recover', async () =>
      (await this.#store.read()).toSorted((a, b) => a.group - b.group),
    );
    for (const group of groups) requireContiguous(group);
    this.#accepted.reset(groups);
    this.#durable.reset(groups);
    this.#state = 'open';
    return groups;
  }

  append(batch: LogBatch): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== undefined) throw this.#failure;
      if (this.#state !== 'open' || this.#closing !== undefined)
        throw failed('append', PATH, 'the log is not recovered yet, or closed');
      const reason = this.#accepted.refusal(batch);
      if (reason !== undefined) throw invalid('batch', reason);
      this.#accepted.take(batch);
      this.#waiting.push({ batch, resolve, reject });
      if (this.#waiting.length === 1) void this.#inOrder('append', () => this.#writeWaiting());
    });
  }

  #inOrder<T>(operation: string, call: () => T | Promise<T>): Promise<T> {
    const result = this.#idle.then(call).catch((error: unknown) => {
      throw asStorageError(operation, PATH, error);
    });
    this.#idle = Promise.allSettled([result]).then(() => undefined);
    return result;
  }

  async #writeWaiting(): Promise<void> {
    const appends = this.#waiting.splice(0);
    const writes = appends.flatMap(({ batch }) => batch);
    try {
      if (writes.length > 0) await this.#write(writes);
    } catch (error) {
      // The appends that came meanwhile build on these.
      return this.#reject([...appends, ...this.#waiting.splice(0)], error);
    }
    this.#stats.appends += appends.length;
    for (const append of appends) append.resolve();
  }

  async #write(writes: readonly GroupWrite[]): Promise<void> {
    await this.#store.write(writes);
    this.#durable.take(writes);
    this.#stats.syncs++;
    for (const { entries = [] } of writes) for (const { data } of entries) this.#stats.bytesWritten += data.length;
  }

  #reject(appends: readonly Append[], cause: unknown): void {
    const error = isFlotillaError(cause, 'StorageFull') ? cause : failed('append', PATH, cause);
    if (error.code === 'StorageFull') this.#accepted.copyFrom(this.#durable);
    else this.#failure = error;
    for (const append of appends) append.reject(error);
  }

  stats(): LogEngineStats {
    return { ...this.#stats };
  }

  close(): Promise<void> {
    this.#closing ??= this.#inOrder('close', () => this.#store.close?.());
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** A node must not vote with a log from which its store has lost entries. */
function requireContiguous({ group, snapshotMark, entries }: RecoveredGroup): void {
  const first = Math.min(entries[0]?.index ?? 0, (snapshotMark?.index ?? 0) + 1);
  const at = entries.findIndex(({ index }, offset) => index !== first + offset);
  if (at >= 0) throw corrupt(PATH, 0, `group ${group}: expected entry ${first + at}, got ${entries[at]?.index}`);
}
