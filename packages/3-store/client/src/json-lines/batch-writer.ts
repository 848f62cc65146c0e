import { toFlotillaError } from '@flotilla/errors/internal';
import { toOneByteString } from '@flotilla/protocol/internal';
import type { WriteOptions } from '../data/requests.js';
import { ImportHolds } from './import-holds.js';
import type { Entry } from './line-format.js';
import type { ImportCounts, ImportLinesOptions, KeyStore, LinesContext } from './lines-api.js';
import type { InputPosition } from './object-splitter.js';
import { WrittenKeys } from './written-keys.js';

const BATCH_ENTRIES_MAX = 2_048;
const BATCH_BYTES_MAX = 4 * 1_048_576;

/** A batch that failed. All entries before `first` are done, and none after `last` was sent. */
export interface FailedBatch {
  readonly error: unknown;
  /** The entry whose write failed. */
  readonly at: InputPosition;
  readonly first: InputPosition;
  readonly last: InputPosition;
  /** Whether a write of the batch was applied, or may have been. */
  readonly isPartlyApplied: boolean;
}

/**
 * Writes entries in batches. The writes of a batch run together while the next batch fills. Batches take turns, and
 * each writes a key once, so the last entry for a key wins.
 */
export class BatchWriter {
  readonly holds: ImportHolds;
  readonly #context: LinesContext;
  readonly #call: WriteOptions;
  readonly #onProgress: ImportLinesOptions['onProgress'];
  readonly #stop = new AbortController();
  readonly #written = new WrittenKeys();
  #counts: ImportCounts = { imported: 0, expired: 0, leased: 0 };
  #next: Entry[] = [];
  #nextBytes = 0;
  #running: Promise<void> | undefined;
  #failure: FailedBatch | undefined;
  #lastDone: InputPosition | undefined;
  readonly #opened = new Map<string, KeyStore>();

  constructor(context: LinesContext, options: ImportLinesOptions) {
    // The writes get no signal. A batch runs to its end, so that an error can say how far the import came.
    const { onProgress, signal: _, ...call } = options;
    this.#context = context;
    this.#call = call;
    this.holds = new ImportHolds(context, call);
    this.#onProgress = onProgress;
  }

  /** The counts of the batches that are done. */
  get counts(): ImportCounts {
    return this.#counts;
  }

  /** The last entry of the batches that are done. */
  get lastDone(): InputPosition | undefined {
    return this.#lastDone;
  }

  get failure(): FailedBatch | undefined {
    return this.#failure;
  }

  /** Aborted when a write has failed or `onProgress` has thrown. Nothing is sent after that. */
  get stopped(): AbortSignal {
    return this.#stop.signal;
  }

  /** Queues an entry. If it returns a promise, the caller must wait for that before it adds another. */
  add(entry: Entry): Promise<void> | undefined {
    const { pendingRequestsMax, pendingBytesMax } = this.#context.limits;
    this.#next.push(entry);
    this.#nextBytes += entry.key.length + entry.value.length;
    // Half of the client's limits stays free for its other calls.
    const isFull =
      this.#next.length >= Math.min(BATCH_ENTRIES_MAX, pendingRequestsMax / 2) ||
      this.#nextBytes >= Math.min(BATCH_BYTES_MAX, pendingBytesMax / 4);
    if (!isFull) return undefined;
    const before = this.#running;
    this.send();
    return before;
  }

  /** Sends the queued entries as soon as the running batch is done. */
  send(): void {
    if (this.#running !== undefined || this.#next.length === 0 || this.stopped.aborted) return;
    const batch = this.#next;
    [this.#next, this.#nextBytes] = [[], 0];
    this.#running = this.#write(batch)
      .catch((error: unknown) => this.#stop.abort(error))
      .then(() => {
        this.#running = undefined;
        this.send();
      });
  }

  /** Resolves when all entries are written, or the writer has stopped. */
  async finish(): Promise<void> {
    this.send();
    while (this.#running !== undefined) await this.#running;
  }

  async #write(batch: readonly Entry[]): Promise<void> {
    await this.holds.cover(batch);
    const now = this.#context.runtime.wallClock();
    const counts = { ...this.#counts };
    const byKey = new Map<string, Entry>();
    for (const entry of batch) {
      counts[fateOf(entry, now)]++;
      byKey.set(`${entry.keyspace ?? ''}\u0100${toOneByteString(entry.key)}`, entry);
    }
    const entries = [...byKey.values()];
    const writes = new Map<string, Promise<boolean>>();
    for (const [id, entry] of byKey) {
      const write = (): Promise<boolean> =>
        fateOf(entry, now) === 'imported' ? this.#put(id, entry) : this.#takeBack(id, entry);
      // A timer that overtook the head of its instance would be deleted as that of a removed one.
      writes.set(id, writes.get(id.slice(0, id.indexOf('}') + 1))?.then(write) ?? write());
    }
    const results = await Promise.allSettled(writes.values());
    const failed = results.findIndex(({ status }) => status === 'rejected');
    const [first, last] = [batch[0] as InputPosition, batch.at(-1) as InputPosition];
    if (failed !== -1) {
      const error: unknown = (results[failed] as PromiseRejectedResult).reason;
      const isPartlyApplied = results.some((result) =>
        result.status === 'fulfilled' ? result.value : toFlotillaError(result.reason).outcome === 'unknown',
      );
      this.#failure = { error, at: entries[failed] as InputPosition, first, last, isPartlyApplied };
      throw error;
    }
    [this.#counts, this.#lastDone] = [counts, last];
    this.#onProgress?.(counts);
  }

  /** Resolves to true: it has changed the store. */
  async #put(id: string, { key, value, keyspace, expiresAt }: Entry): Promise<boolean> {
    const { revision } = await this.holds.patiently(() => {
      // The time that the line has waited counts.
      const ttlMs = expiresAt && Math.max(1, expiresAt - this.#context.runtime.wallClock());
      return this.#storeOf(keyspace).put(key, value, ttlMs ? { ...this.#call, ttlMs } : this.#call);
    });
    this.#written.add(id, revision);
    return true;
  }

  /**
   * A line that is skipped still wins over earlier lines, but deletes nothing that others wrote. True if it deleted.
   */
  async #takeBack(id: string, { key, keyspace }: Entry): Promise<boolean> {
    for (const ifUnchanged of this.#written.revisionsOf(id)) {
      const { deleted } = await this.holds.patiently(() =>
        this.#storeOf(keyspace).delete(key, { ...this.#call, ifUnchanged }),
      );
      if (deleted > 0) return true;
    }
    return false;
  }

  #storeOf(name: string | undefined): KeyStore {
    const { store, named } = this.#context;
    if (name === undefined || named === undefined) return store;
    const opened = this.#opened.get(name) ?? named.open(name);
    this.#opened.set(name, opened);
    return opened;
  }
}

function fateOf({ hasLease, expiresAt = Infinity }: Entry, now: number): 'imported' | 'expired' | 'leased' {
  if (hasLease) return 'leased';
  return expiresAt <= now ? 'expired' : 'imported';
}
