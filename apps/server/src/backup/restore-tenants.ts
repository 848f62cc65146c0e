// Replaces many tenants by those of a backup. Each is replaced in one step, and a failure of one stops no other.
import { callerPartsOf } from '@flotilla/client/internal/machine';
import { type FlotillaError, invalidArgument, isFlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import type { PendingMigration } from '@flotilla/machine';
import {
  type CopiedIn,
  type ExtractedFile,
  migrationsLackedBy,
  restoreExtracted,
} from '@flotilla/node/internal/server';
import { givenMigrations } from '@flotilla/tenants/internal';
import type { RestorePlan, RestoreSource } from './restore-plan.js';

/** So many tenants are sent at a time. The temporary folder holds these, and the one that is being read. */
const AT_ONCE = 4;
/** After so many failures in a row, the cause is not the single tenant. */
const FAILURES_IN_A_ROW_MAX = 20;

/** `migrations` are those that have run on its rows. */
type Restored = CopiedIn & { readonly migrations: readonly PendingMigration[] };

export interface RestoreListener {
  /** If it rejects, the restore stops. */
  restored(key: string, copied: Restored): Promise<void>;
  failed(key: string, error: FlotillaError): void;
}

/** Ends early if the signal aborts. Rejects if the backup cannot be read, or if many tenants in a row fail. */
export async function restoreTenants(
  source: RestoreSource,
  plan: RestorePlan,
  listener: RestoreListener,
): Promise<void> {
  const { backup, contents, scratch, signal } = source;
  const running = new Set<Promise<void>>();
  let [failuresInARow, stop] = [0, undefined as FlotillaError | undefined];
  const restore = async (key: string, file: ExtractedFile): Promise<void> => {
    let copied: Restored;
    try {
      copied = await restoreOne(source, plan, key, file);
    } catch (thrown) {
      const error = toFlotillaError(thrown);
      if (isFlotillaError(error, 'Aborted') && signal.aborted) return;
      if (++failuresInARow >= FAILURES_IN_A_ROW_MAX) stop ??= error;
      return listener.failed(key, error);
    }
    failuresInARow = 0;
    await listener.restored(key, copied);
  };
  try {
    const whole = plan.keys.filter((key) => contents.tenants.get(key) !== undefined);
    for (const key of plan.keys)
      if (contents.tenants.get(key) === undefined) listener.failed(key, backup.damageOf(key));
    for await (const [key, file] of backup.files(contents, whole, scratch)) {
      if (file instanceof Error) {
        listener.failed(key, file);
        continue;
      }
      const work: Promise<void> = restore(key, file)
        .catch((error: unknown) => void (stop ??= toFlotillaError(error)))
        .finally(() => running.delete(work));
      running.add(work);
      if (running.size >= AT_ONCE) await Promise.race(running);
      if (stop !== undefined || signal.aborted) break;
    }
  } finally {
    await Promise.all(running);
  }
  if (stop !== undefined) throw stop;
}

async function restoreOne(
  { client, backup, historyInFile, signal }: RestoreSource,
  { migrations }: RestorePlan,
  key: string,
  extracted: ExtractedFile,
): Promise<Restored> {
  await using file = extracted;
  const parts = callerPartsOf(client);
  const pending = migrationsLackedBy(file, await givenMigrations(parts, key, { signal }), historyInFile);
  const unnamed = pending.find(({ id }) => !migrations.some((named) => named.id === id));
  if (unnamed !== undefined) {
    const reason = `the migration ${unnamed.label} would run on its rows, and was not named before. Has a deploy begun?`;
    throw invalidArgument('key', reason);
  }
  // Without the signal, an interruption lets this tenant finish, so the journal knows whether it was replaced.
  const copied = await restoreExtracted(parts, key, { file, backupName: backup.name, isTrialCopy: false }, {});
  return { ...copied, migrations: pending };
}
