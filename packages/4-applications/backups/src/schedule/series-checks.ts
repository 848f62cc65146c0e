import { isFlotillaError, reasonOf, toFlotillaError } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import type { BackupPlace } from '../store/backup-place.js';
import { listSeries } from '../store/series.js';
import type { Damage } from './backup-notes.js';
import type { HeldRecord } from './backup-record.js';
import type { LogBackups } from './backup-settings.js';
import { findDamage } from './find-damage.js';
import { markPredecessors } from './predecessors.js';

/** The time between two checks, and that while damage is known (ms). */
const CHECK_MS = { whole: 12 * 3_600_000, damaged: 3_600_000 };
/** A check or a pruning that has failed is tried again after so long (ms). */
export const UPKEEP_RETRY_MS: number = 5 * 60_000;

export interface CheckParts {
  readonly place: BackupPlace;
  readonly record: HeldRecord;
  readonly runtime: Runtime;
  readonly log: LogBackups;
}

/** Checks all kept series from time to time, and keeps the result in the notes of the cluster. */
export class SeriesChecks {
  readonly #parts: CheckParts;
  #isDue = false;
  #suspect: string | undefined;
  /** When the last check has failed, by the monotonic clock. */
  #failedAt: number | undefined;

  constructor(parts: CheckParts) {
    this.#parts = parts;
  }

  /** Has the next check come at once, and read the object that an error names. */
  suspect(error: unknown): void {
    if (!isFlotillaError(error, 'StorageCorrupt')) return;
    [this.#isDue, this.#suspect] = [true, error.details.path];
  }

  /** Has the next check come at once if the damaged series is not among these, since it was deleted. */
  noticeSeries(paths: readonly string[]): void {
    const damaged = this.#parts.record.notes.damage?.path;
    this.#isDue ||= damaged !== undefined && damaged !== '' && !paths.some((path) => damaged.startsWith(`${path}/`));
  }

  /** Resolves without a result after an abort. */
  async checkIfDue(signal: AbortSignal): Promise<void> {
    const { place, record, runtime, log } = this.#parts;
    const { checkedMs, damage: known } = record.notes;
    const nowMs = Math.floor(runtime.wallClock());
    const isDue = this.#isDue || Math.abs(nowMs - checkedMs) >= CHECK_MS[known === undefined ? 'whole' : 'damaged'];
    if (!isDue || runtime.now() < (this.#failedAt ?? -Infinity) + UPKEEP_RETRY_MS) return;
    let damage: Damage | undefined;
    try {
      const { all } = await listSeries(place, record.current.folder, signal);
      damage = await findDamage(all, this.#suspect ?? known?.path, signal);
      // A lifecycle rule deletes the marks too.
      await markPredecessors(place, { record: record.current, notes: record.notes }, signal);
      this.#failedAt = undefined;
    } catch (error) {
      if (signal.aborted) return;
      const isFirst = this.#failedAt === undefined;
      this.#failedAt = runtime.now();
      if (isFirst) return;
      damage = known ?? { path: '', message: `the older points cannot be read: ${reasonOf(toFlotillaError(error))}` };
    }
    [this.#isDue, this.#suspect] = [false, undefined];
    await record.note({ checkedMs: nowMs, damage });
    if (damage !== undefined && damage.path !== known?.path) log('warn', 'backup.damaged', { reason: damage.message });
  }
}
