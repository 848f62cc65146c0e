import type { Runtime, Timer } from '@flotilla/runtime';
import { isFlotillaError } from '@flotilla/errors';
import { failed } from '@flotilla/storage/internal/engine';
import type { Durability, GroupWrite, LogBatch, LogEngine, LogEngineStats, RecoveredGroup } from '@flotilla/storage';

/** Options for `AgeingLogEngine`. */
export interface AgeingLogOptions {
  /** The log in the strict database, which is authoritative until the pool is old. */
  readonly strict: LogEngine;
  /** The log in the pool, empty at first. */
  readonly pool: LogEngine;
  readonly runtime: Pick<Runtime, 'setTimer'>;
  /** How old the pool's files must be before their names are considered durable (ms). */
  readonly ageMs: number;
  /** Makes the pool's log authoritative and deletes the strict one. Durable when it resolves. */
  readonly trustPool: () => Promise<void>;
}

/**
 * Writes the log twice while the pool's files are new, since only the strict database would survive a power cut. Once
 * the files are old, the pool's log continues alone. Appends after that resolve only when the switch is durable, so
 * that one log is complete at any time.
 */
export class AgeingLogEngine implements LogEngine {
  readonly durability: Durability;
  readonly #options: AgeingLogOptions;
  #timer: Timer | undefined;
  /**
   * A batch that one log has stored and the other refused because it was full. It will be tried again and must not be
   * stored twice.
   */
  #partial: { readonly batch: LogBatch; readonly holder: 'strict' | 'pool' } | undefined;
  #trusting: Promise<void> | undefined;

  constructor(options: AgeingLogOptions) {
    this.#options = options;
    this.durability = options.strict.durability;
  }

  async recover(): Promise<readonly RecoveredGroup[]> {
    const { strict, pool, runtime, ageMs } = this.#options;
    const groups = await strict.recover();
    await pool.recover();
    for (const batch of batchesOf(groups)) await pool.append(batch);
    this.#timer = runtime.setTimer(ageMs, () => {
      this.#trusting = this.#trust();
      // Later appends get the error; until then, no caller waits for it.
      this.#trusting.catch(() => undefined);
    });
    return groups;
  }

  async append(batch: LogBatch): Promise<void> {
    const { strict, pool } = this.#options;
    const half = this.#partial;
    if (half !== undefined && half.batch !== batch) {
      throw failed(
        'append',
        'the OPFS log',
        'one of the two logs has a batch that the other one, which was full, does not have',
      );
    }
    const trusting = this.#trusting;
    const [inPool, inStrict] = await Promise.allSettled([
      half?.holder === 'pool' ? undefined : pool.append(batch),
      trusting ?? (half?.holder === 'strict' ? undefined : strict.append(batch)),
    ]);
    this.#partial = undefined;
    if (inPool.status === 'rejected') {
      // Once the pool is trusted, there is only one log.
      if (inStrict.status === 'fulfilled' && trusting === undefined)
        this.#rememberPartial(batch, 'strict', inPool.reason);
      throw moreSevere(inPool.reason, inStrict);
    }
    if (inStrict.status === 'rejected') {
      this.#rememberPartial(batch, 'pool', inStrict.reason);
      throw inStrict.reason;
    }
  }

  #rememberPartial(batch: LogBatch, holder: 'strict' | 'pool', reason: unknown): void {
    if (isFlotillaError(reason, 'StorageFull')) this.#partial = { batch, holder };
  }

  stats(): LogEngineStats {
    return this.#options.pool.stats();
  }

  async close(): Promise<void> {
    this.#timer?.cancel();
    // If it failed, appends since then have got the error.
    await this.#trusting?.catch(() => undefined);
    await Promise.all([this.#options.strict.close(), this.#options.pool.close()]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Closes the strict log first, so that everything in it is durable when the pool's log takes over. If this fails,
   * even because of a full disk, neither log is both complete and writable, and the engine can no longer be used.
   */
  async #trust(): Promise<void> {
    try {
      await this.#options.strict.close();
      await this.#options.trustPool();
    } catch (error) {
      throw failed('trust', 'the OPFS log', error);
    }
  }
}

/**
 * The batches that bring an empty log to the recovered state. Entries may begin before the snapshot mark, but a log can
 * only begin after one. A temporary mark just before the entries solves this; the real mark then replaces it.
 */
function batchesOf(groups: readonly RecoveredGroup[]): LogBatch[] {
  const begin: GroupWrite[] = [];
  const rest: GroupWrite[] = [];
  for (const { group, hardState, snapshotMark, entries } of groups) {
    const before = (entries[0]?.index ?? 1) - 1;
    if (snapshotMark !== undefined && entries.length > 0 && before > 0) {
      begin.push({ group, snapshotMark: { ...snapshotMark, index: before } });
    }
    rest.push({ group, hardState, ...(entries.length === 0 ? {} : { entries }) });
  }
  const marks = groups.flatMap(({ group, snapshotMark }) =>
    snapshotMark === undefined ? [] : [{ group, snapshotMark }],
  );
  return [begin, rest, marks].filter((batch) => batch.length > 0);
}

/** Of the errors of both logs, prefers one that is not a full disk, since a full disk would lead to a retry. */
function moreSevere(reason: unknown, other: PromiseSettledResult<void>): unknown {
  return isFlotillaError(reason, 'StorageFull') && other.status === 'rejected' ? other.reason : reason;
}
