import { invalidConfig } from '@flotilla/errors/internal';
import { replicateMachines } from '@flotilla/node/internal/server';
import { TENANT_HISTORY } from '@flotilla/tenants/internal';
import type { SqlFunctions } from '../sqlite-api.js';
import { defineDatabase } from './define-database.js';
import type { TenantsMember, TenantsOptions } from './tenants-api.js';

const OF_OTHER_FORMS: Readonly<Record<string, string>> = {
  startFrom: 'is for the single database. Call copyFrom for each tenant',
  baseline: 'is for the single database. Give it to copyFrom',
  members: 'is for the single database. Give listen and seeds',
  machine: 'is for replicate, which also takes the result of defineDatabase',
  machines: 'is for replicate, which also takes the result of defineDatabase',
};

/** `replicateSqlite` with `numGroups`. It is `replicate` with one database, which is named `default`. */
export async function replicateTenants<Commands extends SqlFunctions, Queries extends SqlFunctions>(
  options: TenantsOptions<Commands, Queries>,
): Promise<TenantsMember<Commands, Queries>> {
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
    ...ofServer
  } = options;
  const history = { historyVersions: TENANT_HISTORY.versions, historyBytes: TENANT_HISTORY.bytes };
  const member: object = await replicateMachines({ ...history, ...ofServer, machine: defineDatabase(options) });
  return member as TenantsMember<Commands, Queries>;
}
