// The name of a database is part of the key of each tenant. Under another name it would start empty, and take writes.
import type { FlotillaClient } from '@flotilla/client';
import { invalidConfig, shown } from '@flotilla/errors/internal';
import { DEFAULT_MACHINE, DIRECTORY_KEYSPACE, RECORD_PREFIXES } from '@flotilla/protocol/internal';
import type { DatabaseMember } from '../tenant-member.js';
import type { DeployRecord, Release } from '@flotilla/machine/internal';

/**
 * For the first deploy of a database. Rejects with InvalidConfig if the program lacks another database that has tenants
 * and one of the same migrations.
 *
 * @param names Those of all machines of the program
 */
export async function checkNotRenamed(
  client: FlotillaClient,
  { database, signal }: DatabaseMember,
  { migrations }: Release,
  names: readonly string[],
): Promise<void> {
  const ids = new Set(migrations.flatMap(({ id, otherIds }) => [id, ...otherIds]));
  const prefix = RECORD_PREFIXES.database.deploys;
  for await (const pair of client.scan({ prefix }, { keyspace: DIRECTORY_KEYSPACE, signal })) {
    const [name, record] = [pair.keyText().slice(prefix.length), pair.json<DeployRecord>()];
    // `MachineTable` guards the name `default`, also for typed machines.
    if (names.includes(name) || name === DEFAULT_MACHINE) continue;
    const isAlike = record.migrations.some(({ id }) => ids.has(id)) || record.migrations.length + ids.size === 0;
    if (!isAlike || (await client.machine(name).list({ limit: 1, signal }).page()).items.length === 0) continue;
    const reason =
      `the database ${shown(database)} is new, and has migrations of ${shown(name)}, which this program lacks. Tenants ` +
      `do not move to a new name, so it would start empty. To keep them, name it ${shown(name)} again. If it is meant ` +
      'to start empty, deploy both databases once, or first remove the old tenants with flotilla tenant remove';
    throw invalidConfig('machines', reason);
  }
}
