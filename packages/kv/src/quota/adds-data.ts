import { isFlotillaError } from '@flotilla/errors';
import { decodeCommand } from '../protocol/command-codec.js';
import { upkeepKeyspace } from '../protocol/keyspace.js';
import type { Command, Operation } from '../protocol/operation.js';

/** Whether a command may add data: a put, a new lease, or a transaction with one in either branch. */
export function addsData(group: number, command: Uint8Array): boolean {
  try {
    const { keyspace, operation } = decodeCommand(command);
    return keyspace !== upkeepKeyspace(group) && hasPut(operation);
  } catch (error) {
    if (isFlotillaError(error)) return false;
    throw error;
  }
}

function hasPut(operation: Command['operation'] | Operation): boolean {
  if (operation.kind !== 'txn') return operation.kind === 'put' || operation.kind === 'leaseGrant';
  return operation.success.some(hasPut) || operation.failure.some(hasPut);
}
