import { type Command, DIRECTORY_KEYSPACE, toOneByteString, UNDO_POINTS_PREFIX } from '@flotilla/protocol/internal';

/** Whether a command only notes the point that is taken before a restore. The note is small, and expires. */
export function writesUndoNote({ keyspace, owner, operation }: Command): boolean {
  if (keyspace !== DIRECTORY_KEYSPACE || owner !== undefined || operation.kind !== 'put') return false;
  return toOneByteString(operation.key).startsWith(UNDO_POINTS_PREFIX);
}
