import { invalidArgument } from '@flotilla/errors/internal';
import { type Command, GROUP_WIDE_VSHARD, groupOfKeyspace, vshardOfCommand } from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import type { MergedRoute } from '../request/pending-request.js';

/** Where a command is sent. */
export interface Destination {
  /** A vShard, or GROUP_WIDE_VSHARD together with `group`. */
  readonly vshard: number;
  /** 0 for the group that owns the vShard. For a named keyspace: the group in which it began. */
  readonly group: number;
  /** The node to try first, if any replica may answer. */
  readonly near?: number;
  /**
   * For all vShards of a group: how many of its splits are known. After another split, the call fails with WrongOwner.
   */
  readonly splits?: number | undefined;
  /**
   * For a followed query: how long the server may wait with its answer, in ms. Above 0 it is a long poll, which ends
   * with its first lost attempt, so that the follower learns of an outage.
   */
  readonly waitMs?: number | undefined;
  /** Where a read runs the user's code, which may take long. Another attempt would only run it again. */
  readonly runsCode?: 'leader' | 'anywhere' | undefined;
  /** The request is not repeated if it exceeds the budget of a copy, since its calls have different deadlines. */
  readonly hasSeveralCalls?: boolean | undefined;
  /** For a merged read. It is only repeated while its server is busy. */
  readonly merged?: MergedRoute;
}

export function groupWide(group: number): Destination {
  return { vshard: GROUP_WIDE_VSHARD, group };
}

export function keyDestination(keyspace: number, key: Uint8Array): Destination {
  if (keyspace === 0) return { vshard: vshardOfKey(key), group: 0 };
  return groupWide(groupOfKeyspace(keyspace) as number);
}

/** @throws {FlotillaError} InvalidArgument */
export function destinationOf(command: Command): Destination {
  const pinned = groupOfKeyspace(command.keyspace);
  if (pinned !== undefined) return groupWide(pinned);
  const vshard = vshardOfCommand(command);
  if (vshard === undefined) throw invalidArgument('txn', 'a transaction needs a condition or an operation');
  return { vshard, group: 0 };
}
