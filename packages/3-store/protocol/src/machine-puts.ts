import { SHARDED_KEYSPACE } from './keyspace.js';
import type { Command, Operation } from './operation.js';
import { reservedKindOf } from './reserved-keys.js';

/**
 * The command with its puts to the keys of machines marked, so that they keep searches whole; undefined if it has none.
 * The leader marks them, so entries without the mark replay as they did.
 *
 * @param marksCopies Whether the cluster level lets them pause the effects of their instances
 */
export function keepingSearchesWhole(command: Command, marksCopies: boolean): Command | undefined {
  const { keyspace, operation } = command;
  if (keyspace !== SHARDED_KEYSPACE || (operation.kind !== 'put' && operation.kind !== 'txn')) return undefined;
  return putsToMachine(operation) ? { ...command, operation: marked(operation, marksCopies) } : undefined;
}

const UNDERSCORE = 0x5f;

function putsToMachine(operation: Operation): boolean {
  if (operation.kind === 'txn') return operation.success.some(putsToMachine) || operation.failure.some(putsToMachine);
  // The first byte spares nearly all puts the rest of the test.
  return (
    operation.kind === 'put' &&
    operation.key[0] === UNDERSCORE &&
    reservedKindOf(SHARDED_KEYSPACE, operation.key) === 'machine'
  );
}

function marked(operation: Operation, marksCopy: boolean): Operation {
  if (operation.kind === 'put' && putsToMachine(operation))
    return { ...operation, isOfMachine: true, keepsMarks: true, ...(marksCopy && { marksCopy }) };
  if (operation.kind !== 'txn') return operation;
  const all = (operations: readonly Operation[]): Operation[] => operations.map((each) => marked(each, marksCopy));
  return { ...operation, success: all(operation.success), failure: all(operation.failure) };
}
