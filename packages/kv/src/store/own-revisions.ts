import { type Command, putOperation } from '@flotilla/protocol';
import { deleteRangeOperation, upkeepKeyspace } from '@flotilla/protocol/internal';

/**
 * Two revisions that leave nothing behind but history. The last revision cannot be compacted until there is a later
 * one.
 */
export function ownRevisions(
  group: number,
  key: Uint8Array = Uint8Array.of(0),
  value: Uint8Array = new Uint8Array(0),
): Command[] {
  const keyspace = upkeepKeyspace(group);
  return [
    { keyspace, operation: putOperation(key, value) },
    { keyspace, operation: deleteRangeOperation({ key, end: undefined }) },
  ];
}
