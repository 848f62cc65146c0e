import type { Command, Operation } from './operation.js';
import { isWideRange } from './reserved-keys.js';

/**
 * The command with its wide deletes marked to spare reserved keys; undefined if it has none. The leader marks them, so
 * the rule also holds for clients of earlier releases, and entries without the mark replay as they did.
 */
export function sparingReservedKeys(command: Command): Command | undefined {
  const { keyspace, operation } = command;
  if (operation.kind !== 'deleteRange' && operation.kind !== 'txn') return undefined;
  return hasWideDelete(keyspace, operation) ? { ...command, operation: marked(keyspace, operation) } : undefined;
}

function hasWideDelete(keyspace: number, operation: Operation): boolean {
  if (operation.kind !== 'txn') return operation.kind === 'deleteRange' && isWideRange(keyspace, operation);
  const isWide = (member: Operation): boolean => hasWideDelete(keyspace, member);
  return operation.success.some(isWide) || operation.failure.some(isWide);
}

function marked(keyspace: number, operation: Operation): Operation {
  if (operation.kind === 'deleteRange' && isWideRange(keyspace, operation))
    return { ...operation, sparesReserved: true };
  if (operation.kind !== 'txn') return operation;
  const mark = (member: Operation): Operation => marked(keyspace, member);
  return { ...operation, success: operation.success.map(mark), failure: operation.failure.map(mark) };
}
