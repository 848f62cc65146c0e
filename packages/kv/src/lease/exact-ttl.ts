import type { Command, Operation } from '../protocol/operation.js';

/** A time to live, rounded up to three significant digits. Grants below cluster level 3 get this time. */
export function roundedTtl(ttlMs: number): number {
  let unit = 1;
  while (ttlMs >= 1_000 * unit) unit *= 10;
  return Math.ceil(ttlMs / unit) * unit;
}

/**
 * The command with grants that are not rounded: rounding makes a year 18 hours longer. Undefined if that makes no
 * difference. The leader decides this, because clients do not know the cluster level.
 */
export function withExactTtl(command: Command): Command | undefined {
  const { operation } = command;
  if (operation.kind !== 'leaseGrant' && operation.kind !== 'txn') return undefined;
  return isRounded(operation) ? { ...command, operation: exact(operation) } : undefined;
}

function isRounded(operation: Operation): boolean {
  if (operation.kind === 'txn') return operation.success.some(isRounded) || operation.failure.some(isRounded);
  return operation.kind === 'leaseGrant' && roundedTtl(operation.ttlMs) !== operation.ttlMs;
}

function exact(operation: Operation): Operation {
  if (operation.kind === 'leaseGrant') return { ...operation, isExact: true };
  if (operation.kind !== 'txn') return operation;
  return { ...operation, success: operation.success.map(exact), failure: operation.failure.map(exact) };
}
