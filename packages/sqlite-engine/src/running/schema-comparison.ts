// In the trial of a deploy, the copy of an old tenant must end with the schema of a new one. Otherwise the release
// would work for new tenants, and fail for old ones.
import { isFlotillaError } from '@flotilla/errors';
import { invalidConfig } from '@flotilla/errors/internal';
import {
  compareHistory,
  type MigrationScript,
  type RunOrder,
  SCHEMAS_DIFFER,
  tenantName,
} from '@flotilla/tenants/internal';
import type { PlainConnection } from '../connection/plain-connection.js';
import { identityOf } from '../migrations/migration-identities.js';
import { type SchemaParts, schemaPartsOf } from '../migrations/schema-parts.js';
import { migratedInMemory } from './empty-database.js';
import type { TenantMigrations } from './tenant-migrations.js';

/** An error names so many differences. */
const NAMED_MAX = 3;

/**
 * Migrates the copy of a tenant, and compares it with a new tenant.
 *
 * @param deployed See `RunOrder`
 * @throws {FlotillaError} InvalidConfig, with the key `SCHEMAS_DIFFER` if the migrations have run
 */
export function migrateAndCompare(
  connection: PlainConnection,
  migrations: TenantMigrations,
  order: Pick<RunOrder, 'key' | 'reverted'>,
  deployed: readonly string[],
): void {
  const before = { parts: schemaPartsOf(connection), history: historyOf(connection) };
  migrations.run(connection, tenantName(order.key), order);
  const [old, fresh] = [schemaPartsOf(connection), partsAfter(migrations, migrations.own.migrations) as SchemaParts];
  const differences = [];
  let differing = [...fresh].filter(([title, { definition }]) => old.get(title)?.definition !== definition);
  if (differing.length > 0) {
    // An imported file may always have differed from its migrations, which is no fault of this deploy. But a table
    // that it had in addition is one if `IF NOT EXISTS` now takes it for the new table.
    const [earlier, replayed] = [before.history, historyOf(connection)].map((list) => partsAfter(migrations, list));
    const additional = objectsOf(before.parts);
    for (const name of objectsOf(earlier)) additional.delete(name);
    differing = differing.filter(
      ([title, { object, definition }]) => replayed?.get(title)?.definition !== definition || additional.has(object),
    );
  }
  for (const [title, { definition }] of differing) {
    const own = old.get(title)?.definition;
    differences.push(
      own === undefined ? `would lack ${title}` : `would have ${title} as "${own}", not as "${definition}"`,
    );
  }
  const beforeEdits = withEarlierTexts(migrations.own.migrations, before.history, deployed);
  for (const title of (beforeEdits && partsAfter(migrations, beforeEdits)?.keys()) ?? [])
    if (!fresh.has(title) && old.has(title)) differences.push(`would keep ${title}`);
  if (differences.length === 0) return;
  const more = differences.length > NAMED_MAX ? `, and differ in ${differences.length - NAMED_MAX} more ways` : '';
  throw invalidConfig(SCHEMAS_DIFFER, `${tenantName(order.key)} ${differences.slice(0, NAMED_MAX).join(', ')}${more}`);
}

/**
 * The migrations of a release, with the texts of the last deploy that the tenant has run in the place of their edits.
 * Undefined if there are none. What a reverted text has left in addition does not count.
 */
function withEarlierTexts(
  list: readonly MigrationScript[],
  history: readonly MigrationScript[],
  deployed: readonly string[],
): MigrationScript[] | undefined {
  const { done, unknown } = compareHistory(history, list);
  const rows = new Map(history.filter((row) => !unknown.includes(row)).map((row, at) => [done[at], row]));
  const earlier = list.map((migration, at) => {
    const row = rows.get(at);
    return row !== undefined && row.id !== migration.id && deployed.includes(row.id) ? row : migration;
  });
  return earlier.some((each, at) => each !== list[at]) ? earlier : undefined;
}

function historyOf(connection: PlainConnection): MigrationScript[] {
  const rows = connection.own<{ sql: string }>('SELECT sql FROM flotilla_migrations ORDER BY number');
  return rows.map(({ sql }) => ({ ...identityOf(sql), label: 'history', text: sql }));
}

/** The schema that these migrations give an empty database; undefined if they fail on it. */
function partsAfter(migrations: TenantMigrations, list: readonly MigrationScript[]): SchemaParts | undefined {
  let connection: PlainConnection | undefined;
  try {
    connection = migratedInMemory(migrations, undefined, { given: { ...migrations.own, migrations: list } });
    return schemaPartsOf(connection);
  } catch (error) {
    if (isFlotillaError(error, 'InvalidConfig')) return undefined;
    throw error;
  } finally {
    connection?.close();
  }
}

function objectsOf(parts: SchemaParts | undefined): Set<string> {
  return new Set(Array.from(parts?.values() ?? [], ({ object }) => object));
}
