// A restored file gets the migrations that it lacks. If one of them did the damage, it does the damage again. So the
// operator sees them before anything is replaced.
import type { InstanceOptions } from '@flotilla/client';
import type { CallerParts } from '@flotilla/client/internal/machine';
import type { PendingMigration } from '@flotilla/machine';
import type { MigrationIdentity, MigrationList } from '@flotilla/machine/internal';
import { compareTenantHistory } from '../migrations/renamed-migrations.js';
import { sendAdminWrite } from './admin-requests.js';

/** So many characters of a migration's SQL are shown. */
const EXCERPT_LENGTH = 400;

/** The migrations that a leader gives to the file that replaces a tenant. */
export interface GivenMigrations {
  /** See `MigrationList`. */
  readonly schema: number;
  readonly migrations: readonly (MigrationIdentity & PendingMigration)[];
  /** See `RunSpec`. */
  readonly reverted: readonly string[];
}

/** The answer of a leader. */
export function givenMigrationsOf({ schema, migrations }: MigrationList, reverted: readonly string[]): GivenMigrations {
  return { schema, reverted, migrations: migrations.map(({ text, ...rest }) => ({ ...rest, sql: excerptOf(text) })) };
}

/** The beginning of a migration's SQL, in one line. */
export function excerptOf(text: string): string {
  const sql = text
    .replaceAll(/^[ \t]*--.*$/gm, '')
    .replaceAll(/\s+/g, ' ')
    .trim();
  return sql.length > EXCERPT_LENGTH ? `${sql.slice(0, EXCERPT_LENGTH).toWellFormed()}…` : sql;
}

/** Asks the leader of a tenant. It need not exist. */
export async function givenMigrations(
  parts: CallerParts,
  key: string,
  options: InstanceOptions,
): Promise<GivenMigrations> {
  return (await sendAdminWrite(parts, key, { kind: 'migrations' }, options)) as GivenMigrations;
}

/** Those that would run on a file with this history, in their order. @param baseline See `CopyFromOptions` */
export function pendingMigrations(
  history: readonly MigrationIdentity[],
  { migrations, reverted }: GivenMigrations,
  baseline: number = 0,
): PendingMigration[] {
  const lacked = compareTenantHistory(history, migrations, reverted).pending;
  const pending = new Set(lacked.filter((at) => at < history.length || at >= baseline));
  return migrations.flatMap(({ id, label, sql }, at) => (pending.has(at) ? [{ id, label, sql }] : []));
}

/** What an operator must know before those migrations run: a sentence, a line for each migration, and the advice. */
export function migrationLines(pending: readonly PendingMigration[]): string[] {
  const count = pending.length === 1 ? '1 migration runs' : `${pending.length} migrations run`;
  return [
    `${count} on the restored rows:`,
    ...pending.map(({ id, label, sql }) => `  ${label} (${id}): ${sql}`),
    'A migration that has damaged rows damages them again. In that case, first go back to a release without it',
  ];
}
