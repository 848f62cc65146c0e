// Turns what a run has changed into entries of the log.
import { isFlotillaError } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import type { FileShape } from '../format/change-encoder.js';
import { PAGE_BYTES } from '../format/page-sums.js';
import type { Change } from '../format/tenant-entry.js';
import type { TenantRecord } from '../format/tenant-record.js';
import type { ChangeProposer, Payload } from './change-proposer.js';
import type { FreeSpace } from './free-space.js';
import type { PreparedTenant } from './prepared-tenant.js';
import type { Run } from './runner.js';
import type { SizeLimits } from './size-limits.js';

/** A run whose change is not logged yet. */
export interface Ran extends Disposable, Pick<Run, 'outcomes' | 'runMs' | 'callerReaders' | 'recorded'> {
  /** About how many bytes of the log its change takes. Absent if it has none. */
  readonly changedBytes?: number;
  /** Resolves to false if the tenant has changed meanwhile, or one of the requests was not new. */
  log(payload: Payload): Promise<boolean>;
  /** Counts the first call as failed, although it has returned. */
  countRefusal?(): void;
}

/** What is known of a tenant's next record before its file is compared. */
interface Next extends Pick<TenantRecord, 'version' | 'migrations' | 'schema'> {
  readonly keptPages: number;
}

export interface LogParts {
  readonly proposer: ChangeProposer;
  readonly space: FreeSpace;
  readonly limits: SizeLimits;
  readonly runtime: Runtime;
}

export function ranOf(
  { proposer, space, limits, runtime }: LogParts,
  { group, key, replica, record }: PreparedTenant,
  run: Run,
  { keptPages, ...next }: Next,
): Ran {
  const [base, changedAtMs] = [record?.version ?? 0, Math.floor(runtime.wallClock())];
  const changeWith = ({ pages, sum }: FileShape): Change => ({
    key,
    base,
    keptPages,
    record: { ...next, pages, sum, changedAtMs },
  });
  // A tenant that had all migrations gets a change of no pages, which notes that.
  const isNoted = record === undefined || (record.schema === next.schema && record.migrations === next.migrations);
  const first = run.first ?? (isNoted ? undefined : { changes: new Uint8Array(0), after: record });
  const log = async (payload: Payload): Promise<boolean> => {
    if (first === undefined) return await proposer.propose(group, { kind: 'confirm', key, base }, payload);
    // The runner limits what commands add, but not the schema of a new tenant, or a migration.
    const addedBytes =
      PAGE_BYTES * (first.after === undefined ? run.writtenPages : first.after.pages - (record?.pages ?? 0));
    if (record === undefined) limits.take(addedBytes, !space.isFull(group));
    else if (!isNoted && keptPages > 0) limits.take(addedBytes, space.mayUseReserve(group));
    else if (addedBytes > first.changes.length) limits.take(addedBytes - first.changes.length, true);
    try {
      return await proposer.commit({ group, key, version: next.version, with: changeWith }, first, run, payload);
    } catch (error) {
      if (!isFlotillaError(error, 'StorageCorrupt')) throw error;
      // A later chunk has met a damaged page, so the next run mends the file first.
      replica.files.doubt(key);
      return false;
    }
  };
  return {
    outcomes: run.outcomes,
    runMs: run.runMs,
    callerReaders: run.callerReaders,
    recorded: run.recorded,
    changedBytes: first && first.after === undefined ? run.writtenPages * PAGE_BYTES : (first?.changes.length ?? 0),
    log,
    [Symbol.dispose]: () => run[Symbol.dispose](),
  };
}
