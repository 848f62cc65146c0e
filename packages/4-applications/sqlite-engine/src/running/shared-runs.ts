import { isFlotillaError } from '@flotilla/errors';
import { BoundedCache } from '@flotilla/runtime/internal';
import { type RunSpec, SMALL_PAGES_MAX } from '@flotilla/tenants/internal';
import { NEEDS_OWN_CONNECTION } from '../connection/shared-connection.js';
import { type EngineRun, NO_CHANGE, runOf } from './engine-run.js';
import { hasMoreChunks } from './held-changes.js';
import { type Batch, runBatch } from './call-batch.js';
import { SharedFile } from './shared-file.js';
import { hardPagesMax } from './size-limit.js';

/** A tenant is worth a connection of its own with this many runs, during which few enough others had one. */
const RUNS_TO_OPEN = 4;
/** Copying a larger tenant costs so much that it is opened at once, if that closes no other. */
const CHEAP_COPY_PAGES_MAX = 32;
/**
 * If SQLite had to parse the schema anew in so many runs in a row, the tenants differ in their root pages, as after an
 * index from a later migration. Opening a file then costs less than copying it too.
 */
const PARSES_MAX = 8;
/** After a call has needed its own connection, so many of its kind do not try the shared one. */
const SKIPPED_RUNS = 256;
const KINDS_MAX = 1_024;

/** Runs the calls of small tenants that are seldom used on one `SharedFile`. */
export class SharedRuns {
  readonly #newPath: () => string;
  readonly #pagesMax: number;
  /** How often tenants have lately run here, by path. */
  readonly #runs = new Map<string, number>();
  /** By schema and name of the first call. */
  readonly #skips = new BoundedCache<string, number>(KINDS_MAX);
  #file: SharedFile | undefined;

  constructor(newPath: () => string, pagesMax: number) {
    this.#newPath = newPath;
    this.#pagesMax = pagesMax;
  }

  /**
   * Undefined if the tenant should be opened instead.
   *
   * @param openMax How many tenants could stay open
   * @param hasRoom Whether one more could, without closing another
   */
  run(batch: Batch, openMax: number, hasRoom: boolean): EngineRun | undefined {
    const { record, mustMigrate, needsCopy, paths, requests } = batch.spec;
    if (record === undefined || record.pages > SMALL_PAGES_MAX || mustMigrate) return undefined;
    const runs = (this.#runs.get(paths.file) ?? 0) + 1;
    if (runs === 1 && this.#runs.size >= openMax) this.#runs.clear();
    this.#runs.set(paths.file, runs);
    const savesCopy = hasRoom && needsCopy !== true && record.pages > CHEAP_COPY_PAGES_MAX;
    if (runs >= RUNS_TO_OPEN || savesCopy) return undefined;
    const kind = `${record.schema} ${requests[0]?.calls[0]?.name}`;
    const skips = this.#skips.get(kind) ?? 0;
    const run = skips > 0 ? undefined : this.#tryRun(batch, record);
    const keepsParsing = record.pages > CHEAP_COPY_PAGES_MAX && (this.#file?.parsesInRow ?? 0) >= PARSES_MAX;
    if (run === undefined || keepsParsing) this.#skips.set(kind, skips > 0 ? skips - 1 : SKIPPED_RUNS);
    return run;
  }

  /** The file has the bytes of the last tenant. */
  close(): void {
    this.#file?.[Symbol.dispose]();
    this.#file = undefined;
  }

  #tryRun(batch: Batch, record: NonNullable<RunSpec['record']>): EngineRun | undefined {
    const { spec, runtime } = batch;
    const pagesMax = Math.min(hardPagesMax(record.pages, this.#pagesMax), record.pages + spec.growthPagesMax);
    try {
      if (this.#file?.isSpent === true) this.close();
      const file = (this.#file ??= new SharedFile(this.#newPath()));
      if (!file.load(spec, record, pagesMax)) return undefined;
      const begun = runtime.now();
      const result = runBatch(file.connection, batch);
      // The function may have caught it.
      if (file.connection.failure !== undefined) throw file.connection.failure;
      const changed = spec.kind === 'commands' ? file.takeChange() : undefined;
      if (changed === undefined) return { ...NO_CHANGE, ...result, runMs: runtime.now() - begun };
      const run = { ...runOf(changed, () => undefined), ...result };
      if (!hasMoreChunks(run)) return run;
      this.#file = undefined;
      return { ...run, [Symbol.dispose]: () => file[Symbol.dispose]() };
    } catch (error) {
      this.close();
      // On its own connection, a query needs no space on the disk.
      if (error === NEEDS_OWN_CONNECTION || isFlotillaError(error, 'StorageFull')) return undefined;
      throw error;
    }
  }
}
