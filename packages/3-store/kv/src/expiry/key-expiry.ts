import type { Command } from '@flotilla/protocol';
import { invalidCommand, keyspacePrefix, NO_DEADLINE, toOneByteString } from '@flotilla/protocol/internal';
import type { KvStore } from '../store/kv-store.js';
import type { Version } from '../store/version.js';

/*
 * A key expires at a deadline in the time of its group's keys (see `KeyTime`). The leader adds its time to each command
 * that starts a time to live, and that sets the clock as a checkpoint does. So no later leader is ahead of the clock
 * from which the deadline was counted. Only checkpoints delete keys, so all replicas do it at the same place in the
 * log.
 */

/** The most keys that one checkpoint deletes. */
export const CHECKPOINT_KEYS_MAX = 1_000;
/** The most keys that expire in one round of checkpoints. That outruns a group's writes, in short pauses. */
export const ROUND_KEYS_MAX: number = 4 * CHECKPOINT_KEYS_MAX;

/** Whether the leader must add its time to a command. */
export function needsTime(operation: Command['operation'], owner?: string): boolean {
  if (operation.kind === 'leaseGrant') return owner !== undefined || operation.isPermit === true;
  if (operation.kind !== 'txn') return needsKeyTime(operation);
  return [operation.success, operation.failure].some((branch) => branch.some((member) => needsTime(member, owner)));
}

/** Whether an operation starts or reads the time to live of a key. */
export function needsKeyTime(operation: Command['operation']): boolean {
  switch (operation.kind) {
    case 'put':
    case 'number':
      return operation.ttlMs !== undefined;
    case 'range':
      return operation.withTtl === true;
    case 'txn':
      return operation.success.some(needsKeyTime) || operation.failure.some(needsKeyTime);
    default:
      return false;
  }
}

/** The time from which a command counts the deadlines of keys. */
export function keyTimeOf({ time }: Command): number | undefined {
  return time?.keyTimeMs ?? time?.timeMs;
}

/** Sets the clocks of a store to the time that the leader has added to a command. */
export function setClocks({ leases, expiring }: KvStore, { time, operation }: Command): void {
  if (time === undefined) return;
  leases.time = { loggedMs: time.timeMs };
  if (time.keyTimeMs === undefined) return;
  const hasOrigins = operation.kind === 'keyCheckpoint' && operation.origins.length > 0;
  expiring.time = {
    loggedMs: time.keyTimeMs,
    origins: hasOrigins ? operation.origins : (expiring.time?.origins ?? []),
  };
}

/** Whether a version has a deadline that is not after `timeMs`. */
export function isDue(version: Version | undefined, timeMs: number): boolean {
  return version !== undefined && version.deadline !== NO_DEADLINE && version.deadline <= timeMs;
}

/** The deadline of a write. One ms is added, because the leader has rounded its time down. */
export function deadlineOf(ttlMs: number | undefined, timeMs: number | undefined): number {
  if (ttlMs === undefined) return NO_DEADLINE;
  if (timeMs === undefined) throw invalidCommand('ttlMs', "the command lacks the leader's time");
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

/** Applies a checkpoint of keys, and returns how many it deletes. The caller commits. */
export function applyKeyCheckpoint(store: KvStore, command: Command, keys: readonly Uint8Array[]): number {
  const timeMs = keyTimeOf(command) ?? 0;
  if (keys.length === 0) return expireKeys(store, timeMs);
  let deleted = 0;
  for (const key of keys) {
    // Since the leader looked, the key may have been extended, or have left in a split.
    const version = store.latest(keyspacePrefix(command.keyspace) + toOneByteString(key));
    if (version === undefined || !isDue(version, timeMs) || store.isForeign(version)) continue;
    store.delete(version.key);
    deleted++;
  }
  return deleted;
}
