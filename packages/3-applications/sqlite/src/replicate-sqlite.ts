import { invalidConfig, record } from '@flotilla/errors/internal';
import type { SqlFunctions, SqliteMember, SqliteOptions, SqliteSeedOptions } from './sqlite-api.js';
import { replicateTenants } from './tenants/replicate-tenants.js';
import type { TenantsMember, TenantsOptions } from './tenants/tenants-api.js';

/**
 * Runs this process as a member of a cluster that has a SQLite database for each tenant. Resolves once it listens.
 * Rejects as `serve` does, and with InvalidConfig if a migration fails on an empty database.
 *
 * @example
 * import { replicateSqlite } from 'flotilla/sqlite';
 * const notes = await replicateSqlite({
 *   listen: 'ws://127.0.0.1:7101', folder: 'data', numGroups: 16,
 *   migrations: ['CREATE TABLE notes (text TEXT)'],
 *   commands: { add: (db, text: string) => db.prepare('INSERT INTO notes VALUES (?)').run(text) },
 * });
 * await notes.of('acme').add('hello');
 */
export function replicateSqlite<Commands extends SqlFunctions, Queries extends SqlFunctions>(
  options: TenantsOptions<Commands, Queries>,
): Promise<TenantsMember<Commands, Queries>>;
/**
 * Without `numGroups`, it runs as one member of a single database. Resolves once it listens; calls wait for a leader
 * and for the migrations. Rejects as `replicate` does, and with GroupStopped if its database cannot be used.
 *
 * @deprecated Give `numGroups`, and use the tenant without a key. This form keeps working, and gets only fixes for lost
 * or wrong data.
 * @example
 * import { replicateSqlite } from 'flotilla/sqlite';
 * const notes = await replicateSqlite({
 *   listen: 'ws://127.0.0.1:7101', folder: 'data',
 *   migrations: ['CREATE TABLE notes (text TEXT)'],
 *   commands: { add: (sql, text: string) => sql.prepare('INSERT INTO notes VALUES (?)').run(text) },
 * });
 * await notes.of().add('hello');
 */
export function replicateSqlite<Commands extends SqlFunctions, Queries extends SqlFunctions>(
  options: SqliteOptions<Commands, Queries> | SqliteSeedOptions<Commands, Queries>,
): Promise<SqliteMember<Commands, Queries>>;
export async function replicateSqlite<Commands extends SqlFunctions, Queries extends SqlFunctions>(
  options: TenantsOptions<Commands, Queries> | SqliteOptions<Commands, Queries> | SqliteSeedOptions<Commands, Queries>,
): Promise<TenantsMember<Commands, Queries> | SqliteMember<Commands, Queries>> {
  record('options', options);
  const given = options as Partial<TenantsOptions<Commands, Queries>>;
  if (given.numGroups !== undefined) return await replicateTenants(options as TenantsOptions<Commands, Queries>);
  const misplaced = (['module', 'tenantBytesMax', 'effects'] as const).find((name) => given[name] !== undefined);
  if (misplaced !== undefined) throw invalidConfig(misplaced, 'is for tenants, so give numGroups too');
  const { replicateSingle } = await import('./deprecated-single-database/replicate-single.js');
  return await replicateSingle(options as SqliteOptions<Commands, Queries>);
}
