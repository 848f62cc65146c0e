// What an operator sees of tenants. It comes from their records, so no file is opened.
import type { FlotillaClient, InstanceOptions, PageOptions } from '@flotilla/client';
import { decodeRecord, headOfTenant, NO_KEY } from '../format/tenant-record.js';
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
  const stored = await client.get(headOfTenant(key), options);
  if (stored === undefined) return undefined;
  const { pages, migrations, changedAtMs } = decodeRecord(stored.value);
  return { key: key === NO_KEY ? null : key, bytes: pages * PAGE_BYTES, migrations, changedAtMs };
}

/** In the order of their keys. */
export async function tenantPage(
  client: FlotillaClient,
  options: PageOptions & { readonly prefix?: string },
): Promise<{ readonly tenants: TenantFacts[]; readonly cursor: string | undefined }> {
  const { items, cursor } = await client.machine().list(options).page();
  const facts = await Promise.all(items.map((key) => factsOfTenant(client, key ?? NO_KEY)));
  return { tenants: facts.filter((each) => each !== undefined), cursor };
}
