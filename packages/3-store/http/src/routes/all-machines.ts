import { utf8Encode } from '@flotilla/bytes/internal';
import { deleteRangeOperation, prefixRange, rangeOperation, RESERVED_PREFIX } from '@flotilla/protocol/internal';
import type { Visitor } from '../visitors.js';

/**
 * Admits a request that concerns all machines. A token needs the right that would let it read or overwrite all of
 * their instances.
 *
 * @throws {FlotillaError} PermissionDenied, which names that grant; Overloaded
 */
export function admitForAllMachines({ gate }: Visitor, verb: 'read' | 'write'): void {
  const range = prefixRange(utf8Encode(RESERVED_PREFIX.machine));
  const operation = verb === 'read' ? rangeOperation(range) : deleteRangeOperation(range);
  gate?.admitCommand({ keyspace: 0, operation }, undefined);
}
