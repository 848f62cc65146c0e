// The name of a database is part of the key of each tenant. Under another name it would start empty, and take writes.
import type { FlotillaClient } from '@flotilla/client';
import { invalidConfig, shown } from '@flotilla/errors/internal';
import { DEFAULT_MACHINE, DEPLOY_RECORD_PREFIX, DIRECTORY_KEYSPACE } from '@flotilla/protocol/internal';
import type { DatabaseMember } from '../tenant-member.js';
import type { DeployRecord } from './deploy-record.js';
import type { Release } from './release.js';

/**
 * For the first deploy of a database. Rejects with InvalidConfig if the program lacks another database that has tenants
 * and one of the same migrations.
 *
 * @param names Those of all databases of the program
 */
export async function checkNotRenamed(
  client: FlotillaClient,
  { database, signal }: DatabaseMember,
  { migrations }: Release,
  names: readonly string[],
): Promise<void> {
  const ids = new Set(migrations.flatMap(({ id, otherIds }) => [id, ...otherIds]));
  for await (const pair of client.scan({ prefix: DEPLOY_RECORD_PREFIX }, { keyspace: DIRECTORY_KEYSPACE, signal })) {
    const [name, record] = [pair.keyText().slice(DEPLOY_RECORD_PREFIX.length), pair.json<DeployRecord>()];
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
