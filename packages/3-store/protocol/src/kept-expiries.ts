import type { Command, Operation } from './operation.js';

/**
 * The command with a mark on each put that keeps an expiry and has no time of its own; undefined if it has no such put.
 * Without the mark, that put would bring back an expired key for ever. The leader marks them, so entries without the
 * mark replay as they did.
 */
export function needingKeptKeys(command: Command): Command | undefined {
  const { operation } = command;
  if (operation.kind !== 'put' && operation.kind !== 'txn') return undefined;
  return onlyKeepsExpiry(operation) ? { ...command, operation: marked(operation) } : undefined;
}

function onlyKeepsExpiry(operation: Operation): boolean {
  if (operation.kind === 'txn')
    return operation.success.some(onlyKeepsExpiry) || operation.failure.some(onlyKeepsExpiry);
  return operation.kind === 'put' && operation.keepTtl === true && operation.ttlMs === undefined;
}

function marked(operation: Operation): Operation {
  if (operation.kind === 'put' && onlyKeepsExpiry(operation)) return { ...operation, needsKey: true };
  if (operation.kind !== 'txn') return operation;
  return { ...operation, success: operation.success.map(marked), failure: operation.failure.map(marked) };
}
