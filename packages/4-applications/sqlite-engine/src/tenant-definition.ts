import { invalidConfig } from '@flotilla/errors/internal';
import { checkDistinctNames, migrationsOf } from './database-code.js';
import type { Migration, PathParser } from './schema-changes/migration-files.js';
import type { SqliteDefinition } from './database-api.js';
import { migratedInMemory } from './running/empty-database.js';
import type { TenantFunctions } from './running/tenant-calls.js';
import { TenantMigrations } from './running/tenant-migrations.js';

/** The code of tenants, checked. */
export interface TenantDefinition {
  readonly functions: TenantFunctions;
  readonly migrations: readonly Migration[];
}

/**
 * A migration that fails on an empty database would fail for each new tenant, so its member does not start.
 *
 * @throws {FlotillaError} InvalidArgument, InvalidConfig
 */
export async function tenantDefinitionOf(
  definition: SqliteDefinition,
  parsePath?: PathParser,
): Promise<TenantDefinition> {
  const { commands, queries = {} } = definition;
  const migrations = await migrationsOf({ migrations: definition.migrations, commands, queries }, parsePath);
  checkTenantNames({ commands, queries });
  const doubtful = migrations.find(({ doubt }) => doubt !== undefined);
  if (doubtful?.doubt !== undefined) throw invalidConfig(doubtful.label, doubtful.doubt);
  migratedInMemory(new TenantMigrations(migrations), undefined).close();
  return { functions: { commands, queries }, migrations };
}

/** @throws {FlotillaError} InvalidConfig */
export function checkTenantNames({ commands, queries }: TenantFunctions): void {
  checkDistinctNames(commands, queries);
  if (Object.hasOwn(commands, 'then') || Object.hasOwn(queries, 'then'))
    throw invalidConfig('commands', 'no command or query may be named "then", since `await` would call it');
}
