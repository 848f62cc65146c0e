import { assertNever, type FlotillaError, invalidArgument, limitExceeded } from '@flotilla/errors/internal';
import { needsLeases } from './command-version.js';
import { isOpenEnd, type KeyRange } from './key-range.js';
import { checkKeyspace, DIRECTORY_KEYSPACE, isNamedKeyspace, toOneByteString } from './keyspace.js';
import {
  LEASE_TTL_MS_MAX,
  LEASE_TTL_MS_MIN,
  type LeaseGrantOperation,
  LEASES_AT_ONCE_MAX,
  mayAttach,
} from './lease-operation.js';
import {
  KEY_BYTES_MAX,
  KEY_TTL_MS_MAX,
  REQUEST_BYTES_MAX,
  TXN_OPERATIONS_MAX,
  TXN_TOTAL_MAX,
  VALUE_BYTES_MAX,
} from './limits.js';
import { isValidListing } from './listing.js';
import type { Command, Compare, Expiry, Operation, PutOperation, TxnOperation } from './operation.js';
import { NO_SUCH_LEASE } from './operation-codec.js';

/**
 * Refuses commands that are invalid in every state, with etcd's rules and messages: an empty key, an oversized key or
 * value, `ignoreValue` with a value, an impossible lease, too many operations, or a key written twice in one branch.
 *
 * The check is deterministic, so clients, endpoints and replicas agree.
 *
 * @throws {FlotillaError} InvalidArgument or LimitExceeded
 */
export function checkCommand(command: Command, encodedBytes: number = 0): void {
  checkCallerInput(command, encodedBytes);
  const { keyspace, operation } = command;
  if (operation.kind === 'keyCheckpoint' && command.time?.keyTimeMs === undefined)
    throw invalidCommand('operation', "the checkpoint lacks the leader's time");
  if (operation.kind === 'range' && operation.listing && !isValidListing(keyspace, operation, operation.listing))
    throw invalidCommand('operation', 'a listing needs the instances or the entries of one machine, by their keys');
  const isAboutKeyspace = operation.kind === 'keyspaceCreate' || operation.kind === 'keyspaceDrop';
  if (isAboutKeyspace && (!isNamedKeyspace(keyspace) || keyspace === DIRECTORY_KEYSPACE))
    throw invalidCommand('keyspace', 'only named keyspaces are created and dropped');
}

/** The rules of `checkCommand` that the caller of a client can break. Pages need not download the others. */
export function checkCallerInput(command: Command, encodedBytes: number): void {
  if (encodedBytes > REQUEST_BYTES_MAX) throw commandOverLimit('request bytes', REQUEST_BYTES_MAX, encodedBytes);
  checkKeyspace(command.keyspace);
  const { keyspace, operation } = command;
  switch (operation.kind) {
    case 'compact':
      if (operation.revision < 1) throw invalidCommand('revision', 'revisions begin at 1');
      return;
    case 'leaseRevoke':
      return checkLease(operation.lease);
    case 'leaseCheckpoint':
    case 'leaseExpire':
    case 'leaseKeepAlive':
      if (operation.leases.length <= LEASES_AT_ONCE_MAX) return;
      throw commandOverLimit('leases in one command', LEASES_AT_ONCE_MAX, operation.leases.length);
    case 'leaseList':
    case 'keyCheckpoint':
    case 'keyspaceCreate':
    case 'keyspaceDrop':
      return;
    case 'call':
    case 'query':
      return checkKey(operation.key);
    case 'range':
      checkRange(operation);
      return operation.listing && checkRange(operation.listing.within);
    default:
      checkOperation(operation, TXN_OPERATIONS_MAX);
      if (needsLeases(operation)) checkAttachments(keyspace, operation);
  }
}

function checkLease(lease: number): void {
  if (!Number.isSafeInteger(lease) || lease < 1) throw invalidCommand('lease', `must be an integer ≥ 1, got ${lease}`);
}

/** Refuses puts that attach a key to a lease of another vShard. */
function checkAttachments(keyspace: number, operation: Operation): void {
  if (operation.kind === 'txn') {
    for (const member of operation.success) checkAttachments(keyspace, member);
    for (const member of operation.failure) checkAttachments(keyspace, member);
  } else if (operation.kind === 'put' && operation.lease !== 0) {
    if (mayAttach(keyspace, operation.lease, operation.key)) return;
    throw invalidCommand(
      'lease',
      'the lease belongs to another vShard than the key; grant it for this key, or give the keys of one lease one hash tag, such as {user:7}',
    );
  }
}

function checkGrant({ lease, ttlMs }: LeaseGrantOperation): void {
  checkLease(lease);
  if (ttlMs >= LEASE_TTL_MS_MIN && ttlMs <= LEASE_TTL_MS_MAX) return;
  throw invalidCommand('ttlMs', `must be from ${LEASE_TTL_MS_MIN} to ${LEASE_TTL_MS_MAX} ms, got ${ttlMs}`);
}

function checkOperation(operation: Operation, operationsLeft: number): void {
  switch (operation.kind) {
    case 'put':
      return checkPut(operation);
    case 'number':
      checkKey(operation.key);
      return checkExpiry(operation);
    case 'range':
    case 'deleteRange':
      return checkRange(operation);
    case 'txn':
      return checkTxn(operation, operationsLeft);
    case 'leaseGrant':
      return checkGrant(operation);
    default:
      return assertNever(operation);
  }
}

/** Refuses a range whose key is empty or too long. An `end` at or before the key is a valid empty range. */
export function checkRange(range: KeyRange): void {
  checkKey(range.key);
  if (range.end !== undefined && range.end.length > KEY_BYTES_MAX) {
    throw commandOverLimit('bytes of a range end', KEY_BYTES_MAX, range.end.length);
  }
}

function checkKey(key: Uint8Array): void {
  if (key.length === 0) throw invalidCommand('key', 'key is not provided');
  if (key.length > KEY_BYTES_MAX) throw commandOverLimit('key bytes', KEY_BYTES_MAX, key.length);
}

function checkPut(put: PutOperation): void {
  checkKey(put.key);
  if (put.value.length > VALUE_BYTES_MAX) throw commandOverLimit('value bytes', VALUE_BYTES_MAX, put.value.length);
  if (put.ignoreValue && put.value.length > 0) throw invalidCommand('value', 'value is provided');
  if (put.lease === NO_SUCH_LEASE) throw invalidCommand('lease', 'requested lease not found');
  if (put.lease !== 0 && (put.ttlMs !== undefined || put.keepTtl === true)) {
    throw invalidCommand('lease', 'a key ends with a lease or by its own time: leave out lease, or ttlMs and keepTtl');
  }
  checkExpiry(put);
}

function checkExpiry({ ttlMs }: Expiry): void {
  if (ttlMs === undefined || (ttlMs >= 1 && ttlMs <= KEY_TTL_MS_MAX)) return;
  throw invalidCommand('ttlMs', `must be from 1 to ${KEY_TTL_MS_MAX} ms, got ${ttlMs}`);
}

function checkTxn(txn: TxnOperation, operationsLeft: number): void {
  checkTxnTotal(countAll(txn));
  checkTxnOperations(txn, operationsLeft);
  writesOf(txn.success);
  writesOf(txn.failure);
}

/** @throws {FlotillaError} LimitExceeded */
export function checkTxnTotal(total: number): void {
  if (total > TXN_TOTAL_MAX)
    throw commandOverLimit('operations and compares in all of a transaction', TXN_TOTAL_MAX, total);
}

function countAll(txn: TxnOperation): number {
  let total = txn.compares.length + txn.success.length + txn.failure.length;
  for (const operation of txn.success) if (operation.kind === 'txn') total += countAll(operation);
  for (const operation of txn.failure) if (operation.kind === 'txn') total += countAll(operation);
  return total;
}

function checkTxnOperations(txn: TxnOperation, operationsLeft: number): void {
  const operations = Math.max(txn.compares.length, txn.success.length, txn.failure.length);
  if (operations > operationsLeft) {
    throw commandOverLimit(
      'operations in a transaction',
      TXN_OPERATIONS_MAX,
      TXN_OPERATIONS_MAX - operationsLeft + operations,
    );
  }
  for (const compare of txn.compares) checkCompare(compare);
  for (const operation of txn.success) checkTxnMember(operation, operationsLeft - operations);
  for (const operation of txn.failure) checkTxnMember(operation, operationsLeft - operations);
}

function checkTxnMember(operation: Operation, operationsLeft: number): void {
  if (operation.kind === 'txn') checkTxnOperations(operation, operationsLeft);
  else checkOperation(operation, operationsLeft);
}

function checkCompare(compare: Compare): void {
  checkRange(compare);
  if (compare.isNumeric === true && compare.target !== 'value') {
    throw invalidCommand('target', 'only values are compared as decimal numbers');
  }
  if ((compare.target === 'value') === (typeof compare.operand === 'number')) {
    throw invalidCommand(
      'operand',
      `a compare of ${compare.target} needs ${compare.target === 'value' ? 'bytes' : 'a number'}`,
    );
  }
}

interface Interval {
  readonly low: string;
  /** Undefined: no end. */
  readonly high: string | undefined;
}

interface BranchWrites {
  readonly puts: Set<string>;
  readonly deletes: Interval[];
}

/**
 * The keys that a branch writes, including its nested transactions. One branch may put a key only once, and must not
 * both put and delete it. The two branches of a nested transaction exclude each other, so they may write the same key.
 * Operations on numbers are exempt: each sees the result of the last.
 */
function writesOf(operations: readonly Operation[]): BranchWrites {
  const puts = new Set<string>();
  const deletes: Interval[] = [];
  for (const operation of operations) if (operation.kind === 'deleteRange') deletes.push(intervalOf(operation));
  for (const operation of operations) {
    if (operation.kind !== 'txn') continue;
    const success = writesOf(operation.success);
    const failure = writesOf(operation.failure);
    for (const key of success.puts) refuseTwice(key, puts, deletes);
    for (const key of failure.puts) refuseTwice(key, puts, deletes);
    for (const key of success.puts) puts.add(key);
    for (const key of failure.puts) puts.add(key);
    deletes.push(...success.deletes, ...failure.deletes);
  }
  for (const operation of operations) {
    if (operation.kind !== 'put') continue;
    const key = toOneByteString(operation.key);
    refuseTwice(key, puts, deletes);
    puts.add(key);
  }
  return { puts, deletes };
}

function refuseTwice(key: string, puts: ReadonlySet<string>, deletes: readonly Interval[]): void {
  if (!puts.has(key) && !deletes.some(({ low, high }) => key >= low && (high === undefined || key < high))) return;
  throw invalidCommand('operations', 'duplicate key given in txn request');
}

function intervalOf(range: KeyRange): Interval {
  const low = toOneByteString(range.key);
  if (range.end === undefined) return { low, high: `${low}\0` };
  return { low, high: isOpenEnd(range.end) ? undefined : toOneByteString(range.end) };
}

/** An InvalidArgument error. `reason` uses etcd's wording if there is one. */
export function invalidCommand(argument: string, reason: string): FlotillaError<'InvalidArgument'> {
  return invalidArgument(argument, reason, { message: `${argument}: ${reason}; nothing was written` });
}

/** The error for an exceeded limit of the key-value data. */
export function commandOverLimit(limit: string, maximum: number, actual: number): FlotillaError<'LimitExceeded'> {
  const message = `${actual} ${limit} where at most ${maximum} are allowed; nothing was written`;
  return limitExceeded(limit, maximum, actual, message);
}
