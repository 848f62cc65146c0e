import { invalidArgument } from '../protocol/command-check.js';
import { NO_DEADLINE } from '../protocol/lease-operation.js';
import type { Command, Operation } from '../protocol/operation.js';
import type { KvStore } from '../store/kv-store.js';

/*
 * A key expires at a deadline in its group's time (see `GroupTime`). The leader adds its time to each command that
 * starts a time to live, and that sets the group's time as a checkpoint does. So no later leader is ahead of the clock
 * from which the deadline was counted. Only checkpoints delete keys, so all replicas do it at the same place in the log.
 */

/** The most keys that one checkpoint deletes. */
export const CHECKPOINT_KEYS_MAX = 1_000;

/** Whether the leader must add its time to a command. */
export function needsTime(operation: Command['operation'] | Operation, owner?: string): boolean {
  switch (operation.kind) {
    case 'leaseGrant':
      return owner !== undefined || operation.isPermit === true;
    case 'put':
    case 'number':
      return operation.ttlMs !== undefined;
    case 'range':
      return operation.withTtl === true;
    case 'txn':
      return [operation.success, operation.failure].some((branch) => branch.some((member) => needsTime(member, owner)));
    default:
      return false;
  }
}

/** The deadline of a write. One ms is added, because the leader has rounded its time down. */
export function deadlineOf(ttlMs: number | undefined, timeMs: number | undefined): number {
  if (ttlMs === undefined) return NO_DEADLINE;
  if (timeMs === undefined) throw invalidArgument('ttlMs', "the command lacks the leader's time");
  return timeMs + ttlMs + 1;
}

/** The time to live that is left, in whole ms. 0: the key is due, and the leader is about to delete it. */
export function ttlAt(deadline: number, timeMs: number): number {
  return Math.max(0, Math.floor(deadline - 1 - timeMs));
}

/** Deletes the first keys that are due, and returns how many. The caller commits. */
export function expireKeys(store: KvStore, timeMs: number): number {
  let deleted = 0;
  while (deleted < CHECKPOINT_KEYS_MAX && store.expiring.firstDeadline <= timeMs) {
    for (const version of store.expiring.due(timeMs, CHECKPOINT_KEYS_MAX - deleted)) {
      // Keys that left in a split must not count: each replica purges them at another time.
      if (store.isForeign(version)) store.expiring.replace(version, undefined);
      else if (store.delete(version.key) !== undefined) deleted++;
    }
  }
  return deleted;
}
