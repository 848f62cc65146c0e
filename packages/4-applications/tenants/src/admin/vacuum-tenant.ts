import { encode } from '@flotilla/bytes/internal';
import type { FlotillaClient, InstanceOptions } from '@flotilla/client';
import { callerPartsOf } from '@flotilla/client/internal/machine';
import { invalidArgument } from '@flotilla/errors/internal';
import { tenantName } from '../format/tenant-errors.js';
import { ADMIN_WRITE } from './admin-formats.js';
import { factsOfTenant } from './tenant-facts.js';
import { sendAdminRequest, timeoutFor } from './admin-requests.js';

/** The size of a tenant before and after, in bytes. */
interface Vacuumed {
  readonly bytesBefore: number;
  readonly bytes: number;
}

/** Has the leader write a tenant anew, without its free pages. Rejects with InvalidArgument if it is missing. */
export async function vacuumTenant(client: FlotillaClient, key: string, options: InstanceOptions): Promise<Vacuumed> {
  const sizeNow = async (): Promise<number> => {
    const facts = await factsOfTenant(client, key, options);
    if (facts === undefined) throw invalidArgument('key', `${tenantName(key)} does not exist`);
    return facts.bytes;
  };
  const bytesBefore = await sizeNow();
  const call = { name: 'vacuum', args: encode(ADMIN_WRITE, { kind: 'vacuum' }) };
  const { timeoutMs = timeoutFor(bytesBefore) } = options;
  await sendAdminRequest(callerPartsOf(client), 'call', key, call, { ...options, timeoutMs });
  return { bytesBefore, bytes: await sizeNow() };
}
