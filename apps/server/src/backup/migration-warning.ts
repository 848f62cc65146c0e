import type { PendingMigration } from '@flotilla/machine';
import { migrationLines } from '@flotilla/tenants/internal';
import { errorLine, warn } from '../output/print.js';

/** Tells an operator which migrations will run on restored rows. */
export function warnOfMigrations(pending: readonly PendingMigration[]): void {
  if (pending.length === 0) return;
  const [first = '', ...others] = migrationLines(pending);
  warn(first);
  for (const text of others) errorLine(text);
}

/** The line of a result that names the migrations which have run; none without any. */
export function migratedLines(migrations: readonly PendingMigration[]): string[] {
  if (migrations.length === 0) return [];
  return [`these migrations have run on the restored rows: ${migrations.map(({ label }) => label).join(', ')}`];
}
