// The data that several rows and floors use.
import type { Instances, Tenants } from 'flotilla';
import { PATIENT } from './amounts.js';
import type { Cluster } from './cluster.js';
import type * as database from './member/database-code.js';
import type { list } from './member/typed-code.js';

type Team = typeof database & { readonly migrations: string[] };

export const VALUE: string = 'v'.repeat(100);

export function issuesOf(count: number): database.Issue[] {
  return Array.from({ length: count }, (_, number) => ({ owner: number % 50, title: `Title ${number}`, body: VALUE }));
}

/** The arguments of the command `fill` for about so many MiB. */
export function fillMib(mib: number): [count: number, bytes: number] {
  return [1_024 * mib, 960];
}

export function listsOf({ client }: Pick<Cluster, 'client'>): Instances<typeof list> {
  return client.machine<typeof list>('list');
}

export function teamsOf({ client }: Pick<Cluster, 'client'>): Tenants<Team> {
  return client.machine<Team>('team');
}

/** The query waits until the leader's file has the change. */
export async function fillTenant(cluster: Cluster, key: string, mib: number): Promise<void> {
  const tenant = teamsOf(cluster).of(key, PATIENT);
  await tenant.fill(...fillMib(mib));
  await tenant.last(1);
}
