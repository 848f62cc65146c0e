import { FlotillaError, notReady } from '@flotilla/errors/internal';
import {
  type Command,
  GROUP_WIDE_VSHARD,
  isMovableKeyspace,
  SHARDED_KEYSPACE,
  vshardOfCommand,
  vshardOfLease,
  vshardOfRange,
  type WatchSpec,
} from '@flotilla/protocol/internal';
import type { Split, SplitHistory } from '@flotilla/routing';

/** Refuses a command that the splits of this replica have made wrong. @throws {FlotillaError} WrongOwner, NotReady */
export function checkOwnership(history: SplitHistory, command: Command): void {
  if (history.isEmpty && command.splits === undefined) return;
  const refusal = commandRefusal(history, command);
  if (refusal !== undefined) throw refusal;
}

function commandRefusal(history: SplitHistory, command: Command): FlotillaError | undefined {
  const { keyspace, operation, splits } = command;
  // A checkpoint concerns the whole group, and spares the keys that have left.
  if (keyspace !== SHARDED_KEYSPACE)
    return operation.kind === 'keyCheckpoint' ? undefined : movedRefusal(history, keyspace);
  const vshard = vshardOfCommand(command);
  if (vshard !== undefined) return history.refusal(vshard);
  switch (operation.kind) {
    case 'range':
    case 'deleteRange':
    case 'leaseList':
      return spreadRefusal(history, splits);
    case 'leaseKeepAlive': {
      // A lease that has left would seem to have ended.
      const left = operation.leases.map(vshardOfLease).find((each) => history.hasLeft(each));
      return left === undefined ? undefined : history.refusal(left);
    }
    default:
      return undefined;
  }
}

/** The group to which a keyspace has gone; undefined if it has not left. */
export function childWith(history: SplitHistory, keyspace: number): number | undefined {
  return isMovableKeyspace(keyspace) ? history.childWith(keyspace) : undefined;
}

function movedRefusal(history: SplitHistory, keyspace: number): FlotillaError | undefined {
  const child = childWith(history, keyspace);
  return child === undefined ? undefined : keyspaceElsewhere(keyspace, child);
}

export function keyspaceElsewhere(keyspace: number, group: number): FlotillaError<'WrongOwner'> {
  return new FlotillaError('WrongOwner', {
    message: `the keyspace with the id ${keyspace} is in group ${group}; nothing was done`,
    details: { vshard: GROUP_WIDE_VSHARD, hint: group },
  });
}

/** Why this replica cannot serve a watch; undefined if it can. */
export function watchRefusal(history: SplitHistory, { keyspace, range, splits }: WatchSpec): FlotillaError | undefined {
  if (keyspace !== SHARDED_KEYSPACE) return movedRefusal(history, keyspace);
  const vshard = vshardOfRange(range);
  return vshard === undefined ? spreadRefusal(history, splits) : history.refusal(vshard);
}

/**
 * A request about all vShards of a group is served only if client and replica know the same splits. A client that
 * knows fewer would miss the child's keys. One that knows more would get them twice.
 */
export function spreadRefusal({ ofVshards }: SplitHistory, known: number = 0): FlotillaError | undefined {
  return countRefusal(ofVshards, known);
}

/** Like `spreadRefusal`, for a request about all that a group holds. */
export function wholeGroupRefusal({ splits }: SplitHistory, known: number = 0): FlotillaError | undefined {
  return countRefusal(splits, known);
}

function countRefusal(splits: readonly Split[], known: number): FlotillaError | undefined {
  if (known === splits.length) return undefined;
  const missed = splits[known];
  if (missed === undefined) {
    return notReady('this replica has not applied the last split of its group yet');
  }
  return new FlotillaError('WrongOwner', {
    message: `a part of the range was split off into group ${missed.child}; nothing was done`,
    details: { vshard: missed.vshards[0] ?? 0, hint: missed.child },
  });
}
