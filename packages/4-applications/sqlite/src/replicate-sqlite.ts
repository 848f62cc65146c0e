import { invalidConfig, record } from '@flotilla/errors/internal';
import { filesCalling } from '@flotilla/machine/internal';
import { replicateMachines } from '@flotilla/node/internal/server';
import { CONVERSION_ADVICE } from '@flotilla/storage-node/internal';
import { TENANT_HISTORY } from '@flotilla/tenants/internal';
import type { SqlFunctions } from './sqlite-api.js';
import { databaseOf } from './tenants/define-database.js';
import type { TenantsMember, TenantsOptions } from './tenants/tenants-api.js';

const OF_SINGLE_DATABASE = `This release does not run the single database of 0.6 to 0.11. ${CONVERSION_ADVICE}`;

const OF_OTHER_FORMS: Readonly<Record<string, string>> = {
  startFrom: `is not an option; call copyFrom for each tenant. ${OF_SINGLE_DATABASE}`,
  baseline: `is an option of copyFrom. ${OF_SINGLE_DATABASE}`,
  members: `is not an option; give listen and seeds. ${OF_SINGLE_DATABASE}`,
  machine: 'is for replicate, which also takes the result of defineDatabase',
  machines: 'is for replicate, which also takes the result of defineDatabase',
};

/**
 * Runs this process as a member of a cluster that has a SQLite database for each tenant. Resolves once it listens.
 * It is `replicate` with one database, which is named `default`.
 *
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
export async function replicateSqlite<Commands extends SqlFunctions, Queries extends SqlFunctions>(
  options: TenantsOptions<Commands, Queries>,
): Promise<TenantsMember<Commands, Queries>> {
  if (record('options', options)['numGroups'] === undefined)
    throw invalidConfig('numGroups', `is required, such as 16. ${OF_SINGLE_DATABASE}`);
  for (const [name, reason] of Object.entries(OF_OTHER_FORMS))
    if ((options as unknown as Record<string, unknown>)[name] !== undefined) throw invalidConfig(name, reason);
  const {
    migrations: _1,
    commands: _2,
    queries: _3,
    module: _4,
    tenantBytesMax: _5,
    effects: _6,
    release: _7,
    plainData: _8,
    ...ofServer
  } = options;
  const history = { historyVersions: TENANT_HISTORY.versions, historyBytes: TENANT_HISTORY.bytes };
  const machine = databaseOf(options, filesCalling(replicateSqlite));
  const member: object = await replicateMachines({ ...history, ...ofServer, machine });
  return member as TenantsMember<Commands, Queries>;
}
