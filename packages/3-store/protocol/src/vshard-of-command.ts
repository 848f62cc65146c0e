import { FlotillaError } from '@flotilla/errors';
import { compare } from '@flotilla/bytes';
import { VSHARD_COUNT, vshardOfKey } from '@flotilla/routing';
import { invalidCommand } from './command-check.js';
import { isOpenEnd, type KeyRange, prefixEnd } from './key-range.js';
import { SHARDED_KEYSPACE } from './keyspace.js';
import { vshardOfLease } from './lease-operation.js';
import type { Command, Operation, TxnOperation } from './operation.js';

/** The placeholder vShard in the sessions of group-wide commands. */
export const GROUP_WIDE_VSHARD: number = VSHARD_COUNT;

const OPENING = 0x7b;
const CLOSING = 0x7d;

/**
 * The vShard of a single key, or of a range whose keys all begin with one hash tag, such as `{user:7}`. Undefined if
 * the range spans vShards.
 */
export function vshardOfRange(range: KeyRange): number | undefined {
  if (range.end === undefined) return vshardOfKey(range.key);
  const tagged = throughHashTag(range.key);
  if (tagged === undefined || isOpenEnd(range.end)) return undefined;
  const end = prefixEnd(tagged);
  return isOpenEnd(end) || compare(range.end, end) <= 0 ? vshardOfKey(range.key) : undefined;
}

/** The key up to the end of its hash tag; undefined without a tag. */
function throughHashTag(key: Uint8Array): Uint8Array | undefined {
  const opening = key.indexOf(OPENING);
  if (opening < 0) return undefined;
  const closing = key.indexOf(CLOSING, opening + 1);
  return closing > opening + 1 ? key.subarray(0, closing + 1) : undefined;
}

/**
 * The vShard of a command. Undefined for a group-wide one: a pinned keyspace, a compaction, leases of several vShards,
 * or a range or delete that spans vShards.
 *
 * @throws {FlotillaError} TxnSpansVShards if a transaction of keyspace 0 touches two vShards; InvalidArgument if it has
 * a range without a common hash tag
 */
export function vshardOfCommand(command: Command): number | undefined {
  const { operation } = command;
  if (command.keyspace !== SHARDED_KEYSPACE) return undefined;
  switch (operation.kind) {
    case 'put':
    case 'number':
    case 'call':
    case 'query':
      return vshardOfKey(operation.key);
    case 'range':
    case 'deleteRange':
      return vshardOfRange(operation);
    case 'txn':
      return vshardOfTxn(operation, undefined);
    case 'leaseGrant':
    case 'leaseRevoke':
      return vshardOfLease(operation.lease);
    case 'leaseList':
      return operation.lease === 0 ? undefined : vshardOfLease(operation.lease);
    case 'compact':
    case 'keyspaceCreate':
    case 'keyspaceDrop':
    case 'leaseCheckpoint':
    case 'keyCheckpoint':
    case 'leaseExpire':
    case 'leaseKeepAlive':
      return undefined;
  }
}

function vshardOfTxn(txn: TxnOperation, outer: number | undefined): number | undefined {
  let vshard = outer;
  for (const condition of txn.compares) vshard = join(vshard, vshardInTxn(condition));
  for (const operation of txn.success) vshard = joinOperation(vshard, operation);
  for (const operation of txn.failure) vshard = joinOperation(vshard, operation);
  return vshard;
}

function joinOperation(vshard: number | undefined, operation: Operation): number | undefined {
  if (operation.kind === 'txn') return vshardOfTxn(operation, vshard);
  if (operation.kind === 'put' || operation.kind === 'number') return join(vshard, vshardOfKey(operation.key));
  return join(vshard, operation.kind === 'leaseGrant' ? vshardOfLease(operation.lease) : vshardInTxn(operation));
}

function vshardInTxn(range: KeyRange): number {
  const vshard = vshardOfRange(range);
  if (vshard !== undefined) return vshard;
  throw invalidCommand(
    'range',
    'a range in a transaction of keyspace 0 must lie within one hash tag, such as all keys that begin with {user:7}; a named keyspace takes any range',
  );
}

function join(first: number | undefined, second: number): number {
  if (first === undefined || first === second) return second;
  throw new FlotillaError('TxnSpansVShards', {
    message:
      `the transaction touches vShards ${first} and ${second}; nothing was written. Keep its keys in a named ` +
      "keyspace, such as client.keyspace('orders') or --keyspace orders, or give them one hash tag, such as {user:7}",
    details: { first, second },
  });
}
