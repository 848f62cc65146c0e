import { record, shutdown } from '@flotilla/errors/internal';
import { parsePath } from '@flotilla/node/internal';
import { migrationsOf, tenantDefinitionOf, TenantsInMemory } from '@flotilla/sqlite-engine/internal';
import { sourceOfDatabase, TENANT_BYTES_DEFAULT } from '@flotilla/tenants/internal';
import type { SqlFunctions, SqliteCallOptions, SqliteDefinition, SqliteInMemory } from './sqlite-api.js';
import { checkTenantBytes } from './tenants/define-database.js';
import type { TenantsOptions } from './tenants/tenants-api.js';

/**
 * Runs migrations, commands and queries in memory, for tests. It needs no folder and no port, and refuses what a member
 * would refuse. `of(key)` is a tenant. `of()` is the tenant without a key if you give a result of `defineDatabase` or
 * `numGroups`, and otherwise the single database. It checks timers, effects and messages, but only `LocalCluster` runs
 * them.
 *
 * @example
 * import { sqliteInMemory } from 'flotilla/sqlite';
 * const notes = await sqliteInMemory({
 *   numGroups: 16,
 *   migrations: ['CREATE TABLE notes (text TEXT)'],
 *   commands: { add: (db, text: string) => db.prepare('INSERT INTO notes VALUES (?)').run(text) },
 * });
 * await notes.of('acme').add('hello');
 * await notes.stop();
 */
export async function sqliteInMemory<Commands extends SqlFunctions, Queries extends SqlFunctions>(
  definition: Pick<SqliteDefinition<Commands, Queries>, 'migrations' | 'commands' | 'queries'> &
    Partial<Pick<TenantsOptions<Commands, Queries>, 'numGroups' | 'tenantBytesMax' | 'effects'>>,
): Promise<SqliteInMemory<Commands, Queries>> {
  record('definition', definition);
  const source = sourceOfDatabase(definition);
  const { commands, queries = {} as Queries } = definition;
  const { tenantBytesMax = source?.tenantBytesMax ?? TENANT_BYTES_DEFAULT } = definition;
  const isSingle = source === undefined && definition.numGroups === undefined;
  checkTenantBytes(tenantBytesMax);
  const migrations = isSingle
    ? await migrationsOf(definition, parsePath)
    : (await tenantDefinitionOf(definition, parsePath)).migrations;
  const single = isSingle
    ? new (await import('./deprecated-single-database/replica/single-in-memory.js')).SingleInMemory(migrations)
    : undefined;
  const tenants = new TenantsInMemory({ commands, queries, effects: definition.effects }, migrations, tenantBytesMax);
  let isOpen = true;
  const stop = async (): Promise<void> => {
    if (isOpen) single?.close();
    isOpen = false;
    tenants.close();
  };
  const whenOpen = async (call: () => unknown): Promise<unknown> => {
    // A call from within a command runs after it.
    await Promise.resolve();
    if (!isOpen) throw shutdown('the database is closed', { outcome: 'definite' });
    return call();
  };
  const keyless = single === undefined ? (tenants.of(undefined, whenOpen) as never) : undefined;
  const calls = single?.callsOf({ commands, queries }, whenOpen) ?? {
    commands: keyless as never,
    queries: keyless as never,
  };
  const of = (key?: string | SqliteCallOptions): never => {
    const hasKey = key !== undefined && (typeof key !== 'object' || key === null);
    return (hasKey ? tenants.of(key, whenOpen) : (keyless ?? single?.allCallsOf(calls))) as never;
  };
  return { ...calls, of, stop, [Symbol.asyncDispose]: stop };
}
