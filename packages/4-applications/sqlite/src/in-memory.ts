import { record, shutdown } from '@flotilla/errors/internal';
import { parsePath } from '@flotilla/node/internal';
import { tenantDefinitionOf, TenantsInMemory } from '@flotilla/sqlite-engine/internal';
import { sourceOfDatabase, TENANT_BYTES_DEFAULT } from '@flotilla/tenants/internal';
import type { SqlFunctions, SqliteDefinition, SqliteInMemory } from './sqlite-api.js';
import { checkTenantBytes } from './tenants/define-database.js';
import type { TenantsOptions } from './tenants/tenants-api.js';

/**
 * Runs migrations, commands and queries in memory, for tests. It needs no folder and no port, and refuses what a member
 * would refuse. `of(key)` is a tenant, and `of()` is the tenant without a key. It checks timers, effects and messages,
 * but only `LocalCluster` runs them.
 *
 * @example
 * import { sqliteInMemory } from 'flotilla/sqlite';
 * const notes = await sqliteInMemory({
 *   migrations: ['CREATE TABLE notes (text TEXT)'],
 *   commands: { add: (db, text: string) => db.prepare('INSERT INTO notes VALUES (?)').run(text) },
 * });
 * await notes.of('acme').add('hello');
 * await notes.stop();
 */
export async function sqliteInMemory<Commands extends SqlFunctions, Queries extends SqlFunctions>(
  definition: SqliteDefinition<Commands, Queries> &
    Partial<Pick<TenantsOptions<Commands, Queries>, 'numGroups' | 'tenantBytesMax' | 'effects'>>,
): Promise<SqliteInMemory<Commands, Queries>> {
  record('definition', definition);
  const source = sourceOfDatabase(definition);
  const { commands, queries = {} as Queries } = definition;
  const { tenantBytesMax = source?.tenantBytesMax ?? TENANT_BYTES_DEFAULT } = definition;
  checkTenantBytes(tenantBytesMax);
  const { migrations } = await tenantDefinitionOf(definition, parsePath);
  const tenants = new TenantsInMemory({ commands, queries, effects: definition.effects }, migrations, tenantBytesMax);
  let isOpen = true;
  const stop = async (): Promise<void> => {
    isOpen = false;
    tenants.close();
  };
  const whenOpen = async (call: () => unknown): Promise<unknown> => {
    // A call from within a command runs after it.
    await Promise.resolve();
    if (!isOpen) throw shutdown('the database is closed', { outcome: 'definite' });
    return call();
  };
  return { of: (...given) => tenants.of(given, whenOpen) as never, stop, [Symbol.asyncDispose]: stop };
}
