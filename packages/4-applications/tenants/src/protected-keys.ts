// The record of a tenant must always describe its file, so only the entries of tenants may change the keys of a
// database.
import { shown } from '@flotilla/errors/internal';
import { keysInTenants, MAILBOX } from '@flotilla/machine-format/internal';
import {
  type Command,
  DEFAULT_MACHINE,
  isWideRange,
  keyspacePrefix,
  RESERVED_PREFIX,
  SHARDED_KEYSPACE,
  toOneByteString,
} from '@flotilla/protocol/internal';
import { recordIn, tenantOfStoredKey } from './format/tenant-record.js';

const FIRST_BYTE = RESERVED_PREFIX.machine.charCodeAt(0);
/** Above each character of a key, which are bytes. */
const LAST = '\u0100';

/**
 * Refuses a client's write to the keys of a database, and a put of a record anywhere.
 *
 * @param databases Called only for a write to the keys of machines
 * @throws {FlotillaError} InvalidArgument
 */
export function checkProtectedKeys({ keyspace, operation }: Command, databases: () => Iterable<string>): void {
  if (keyspace === SHARDED_KEYSPACE) check(operation, databases);
}

function check(operation: Command['operation'], databases: () => Iterable<string>): void {
  if (operation.kind === 'txn') {
    for (const branch of [operation.success, operation.failure]) for (const each of branch) check(each, databases);
    return;
  }
  if (operation.kind === 'call' || operation.kind === 'range' || !('key' in operation)) return;
  // A wide delete spares the keys of machines.
  if (operation.key[0] !== FIRST_BYTE || (operation.kind === 'deleteRange' && isWideRange(SHARDED_KEYSPACE, operation)))
    return;
  const low = toOneByteString(operation.key);
  const high =
    operation.kind === 'deleteRange' && operation.end !== undefined ? toOneByteString(operation.end) : `${low}\0`;
  for (const database of databases()) {
    if (prefixesOf(database).some((prefix) => low < prefix + LAST && high > prefix))
      throw keysInTenants(`only its calls can change the keys of the database ${shown(database)}`);
  }
  if (operation.kind === 'put' && recordIn(operation.value) && tenantOfStoredKey(keyspacePrefix(0) + low) !== undefined)
    throw keysInTenants('the record of a tenant is of no use without its file. Copy the tenant instead');
}

function prefixesOf(database: string): string[] {
  const { machine } = RESERVED_PREFIX;
  return database === DEFAULT_MACHINE ? [`${machine}{`, `${machine}${MAILBOX}{`] : [`${machine}${database}/`];
}
