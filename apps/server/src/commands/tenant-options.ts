// What the subcommands of `flotilla tenant` share.
import type { FlotillaClient, NodeReport } from '@flotilla/client';
import { invalidArgument } from '@flotilla/errors/internal';
import { databaseTotals, groupList, reportsOf, type TenantTotals } from '@flotilla/node/internal/health';
import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';
import { factsOfTenant, type TenantFacts, tenantName, vshardOfTenant } from '@flotilla/tenants/internal';
import type { Command } from 'commander';
import { clusterCommand, type ConnectionOptions } from '../cli/command-options.js';
import { withClient } from '../cli/connection.js';
import { NotFound } from '../errors/exit-code.js';

export const KEY_HELP = 'the key of the tenant, if it has one';

export interface TenantOptions extends ConnectionOptions {
  readonly database?: string;
}

export function subcommand(name: string, description: string): Command {
  return clusterCommand(name, description).option(
    '--database <name>',
    'its name in machines; needed if the cluster has several',
  );
}

/** Under any other name than that of a database, the same keys name the instances of a machine. */
export function withTenants(
  options: TenantOptions,
  work: (client: FlotillaClient, database: string, totals: TenantTotals | undefined) => Promise<void>,
): Promise<void> {
  return withClient(options, async (client) => {
    const reports = reportsOf(await client.admin.statuses());
    const all = databaseTotals(reports);
    const names = Object.keys(all);
    const { database = names.length === 1 ? (names[0] as string) : DEFAULT_MACHINE } = options;
    checkDatabase(reports, database);
    await work(client, database, all[database]);
  });
}

/** @param database Undefined for any. @throws {FlotillaError} InvalidArgument */
export function checkDatabase(reports: readonly NodeReport[], database: string | undefined): void {
  if (reports.length === 0) return;
  const names = Object.keys(databaseTotals(reports));
  if (names.length === 0)
    throw invalidArgument(
      'endpoints',
      'this cluster has no tenants, since its members run no result of defineDatabase',
    );
  if (database !== undefined && !names.includes(database))
    throw invalidArgument('database', `give --database with one of ${names.join(', ')}`);
}

/** @throws {FlotillaError} InvalidArgument */
export function vshardsOfGroups({ layout }: FlotillaClient, groups: readonly number[]): number[] {
  const unknown = groups.find((group) => !layout.groups.includes(group));
  if (unknown !== undefined)
    throw invalidArgument('group', `there is no group ${unknown}; the tenants are in ${groupList(layout.groups)}`);
  return layout.vshards.flatMap((group, vshard) => (groups.includes(group) ? vshard : []));
}

/** Unlike its group, the vShard of a tenant stays the same through a split. The result takes a qualified key. */
export function isInVshards(vshards: readonly number[]): (key: string) => boolean {
  const wanted = new Set(vshards);
  return (key) => wanted.has(vshardOfTenant(key));
}

export function groupOfTenant(client: FlotillaClient, key: string): number {
  return client.layout.vshards[vshardOfTenant(key)] as number;
}

/** @throws {NotFound} */
export async function existingTenant(client: FlotillaClient, key: string): Promise<TenantFacts> {
  const facts = await factsOfTenant(client, key);
  if (facts === undefined) throw new NotFound(`${tenantName(key)} does not exist; see flotilla tenant list`);
  return facts;
}
