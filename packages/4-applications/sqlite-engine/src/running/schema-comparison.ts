// In the trial of a deploy, the copy of an old tenant must end with the schema of a new one. Otherwise the release
// would work for new tenants, and fail for old ones.
import { invalidConfig, isFlotillaError } from '@flotilla/errors/internal';
import { compareHistory, type MigrationScript } from '@flotilla/machine/internal';
import { type RunSpec, SCHEMAS_DIFFER, tenantName } from '@flotilla/tenants/internal';
import type { PlainConnection } from '../connection/plain-connection.js';
import { identityOf } from '../schema-changes/migration-identities.js';
import { type SchemaPart, type SchemaParts, schemaPartsOf } from '../schema-changes/schema-parts.js';
import { migratedInMemory } from './empty-database.js';
import type { TenantMigrations } from './tenant-migrations.js';

/** An error names so many differences. */
const NAMED_MAX = 3;

/**
 * Migrates the copy of a tenant, and compares it with a new tenant.
 *
 * @param deployed See `RunSpec`
 * @throws {FlotillaError} InvalidConfig, with the key `SCHEMAS_DIFFER` if the migrations have run
 */
export function migrateAndCompare(
  connection: PlainConnection,
  migrations: TenantMigrations,
  spec: Pick<RunSpec, 'key' | 'reverted'>,
  deployed: readonly string[],
): void {
  const before = { parts: schemaPartsOf(connection), history: historyOf(connection) };
  migrations.run(connection, tenantName(spec.key), spec);
  const [old, fresh] = [schemaPartsOf(connection), partsAfter(migrations, migrations.own.migrations) as SchemaParts];
  const differences = [];
  let differing = [...fresh].filter(([title, { definition }]) => old.get(title)?.definition !== definition);
  if (differing.length > 0) {
    // An imported file may always have differed from its migrations, and this deploy is not to blame. But a table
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
  const leftBy = (isEdited: (id: string) => boolean): [string, SchemaPart][] => {
    const beforeEdits = withEarlierTexts(migrations.own.migrations, before.history, isEdited);
    const parts = (beforeEdits && partsAfter(migrations, beforeEdits)) ?? [];
    return [...parts].filter(([title]) => !fresh.has(title) && old.has(title));
  };
  // What a reverted text has left in addition counts only if it can refuse a write that a new tenant takes.
  const kept = [
    ...leftBy((id) => deployed.includes(id)),
    ...leftBy(() => true).filter((part) => mayRefuse(part, fresh)),
  ];
  for (const title of new Map(kept).keys()) differences.push(`would keep ${title}`);
  if (differences.length === 0) return;
  const more = differences.length > NAMED_MAX ? `, and differ in ${differences.length - NAMED_MAX} more ways` : '';
  throw invalidConfig(SCHEMAS_DIFFER, `${tenantName(spec.key)} ${differences.slice(0, NAMED_MAX).join(', ')}${more}`);
}

/** Whether a part restricts the rows of a table that a new tenant has too. */
function mayRefuse([title, { object, definition }]: readonly [string, SchemaPart], fresh: SchemaParts): boolean {
  if (/^create (unique index|trigger) /.test(definition))
    return [...objectsOf(fresh)].some((table) => definition.includes(` on ${table} `));
  const isRequired = title.startsWith('the column ') && /not null(?! default)/.test(definition);
  return (isRequired || title.startsWith('the constraint ')) && fresh.has(`the table ${object}`);
}

/**
 * The migrations of a release, with the texts that the tenant has run in the place of their edits. Undefined if there
 * are none.
 *
 * @param counts Whether the earlier text with an id counts
 */
function withEarlierTexts(
  list: readonly MigrationScript[],
  history: readonly MigrationScript[],
  counts: (id: string) => boolean,
): MigrationScript[] | undefined {
  const { done, unknown } = compareHistory(history, list);
  const rows = new Map(history.filter((row) => !unknown.includes(row)).map((row, at) => [done[at], row]));
  const earlier = list.map((migration, at) => {
    const row = rows.get(at);
    return row !== undefined && row.id !== migration.id && counts(row.id) ? row : migration;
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
