import type { WriteBudget } from '@flotilla/cluster/internal';
import type { FlotillaError } from '@flotilla/errors';
import { type Command, vshardOfCommand } from '@flotilla/protocol/internal';

/** A larger transaction is a write like any other, even if it grants a lease. */
const LEASE_COMMAND_BYTES_MAX = 4_096;

/**
 * Spends the budget of a group that another member copies, or returns the command's refusal. The commands of leases and
 * locks are never refused. Each kind of command to one vShard or keyspace counts as one writer.
 */
export function admitCommand(budget: WriteBudget, command: Command, bytes: number): FlotillaError | undefined {
  const { keyspace, operation } = command;
  if (bytes <= LEASE_COMMAND_BYTES_MAX && changesLease(operation)) return undefined;
  return budget.admit(`${operation.kind} ${keyspace} ${vshardOfCommand(command)}`, bytes);
}

function changesLease(operation: Command['operation']): boolean {
  if (operation.kind === 'txn') return [...operation.success, ...operation.failure].some(changesLease);
  return operation.kind === 'leaseGrant' || operation.kind === 'leaseRevoke';
}
