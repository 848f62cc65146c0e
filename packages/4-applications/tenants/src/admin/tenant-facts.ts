// What an operator sees of tenants. It comes from their records, so no file is opened.
import type { FlotillaClient, InstanceOptions, PageOptions } from '@flotilla/client';
import { chosenKey, qualifiedKey } from '@flotilla/protocol/internal';
import { headOfTenant, NO_KEY, publicKeyOf, recordIn } from '../format/tenant-record.js';
import { PAGE_BYTES } from '../format/page-sums.js';

export interface TenantFacts {
  /** Null for the tenant without one. */
  readonly key: string | null;
  readonly bytes: number;
  /** How many it is known to have. */
  readonly migrations: number;
  /** In ms since 1970. */
  readonly changedAtMs: number;
}

/** Undefined if it does not exist. */
export async function factsOfTenant(
  client: FlotillaClient,
  key: string,
  options: Pick<InstanceOptions, 'signal' | 'timeoutMs'> = {},
): Promise<TenantFacts | undefined> {
  const record = recordIn((await client.get(headOfTenant(key), options))?.value);
  if (record === undefined) return undefined;
  const { pages, migrations, changedAtMs } = record;
  return { key: publicKeyOf(key), bytes: pages * PAGE_BYTES, migrations, changedAtMs };
}

/** In the order of their keys. */
export async function tenantPage(
  client: FlotillaClient,
  database: string,
  options: PageOptions & { readonly prefix?: string },
): Promise<{ readonly tenants: TenantFacts[]; readonly cursor: string | undefined }> {
  const { items, cursor } = await client.machine(database).list(options).page();
  const facts = await Promise.all(
    items.map((key) => factsOfTenant(client, qualifiedKey(database, chosenKey(key) ?? NO_KEY))),
  );
  return { tenants: facts.filter((each) => each !== undefined), cursor };
}
