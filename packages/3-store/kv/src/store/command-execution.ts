import { compare as compareBytes } from '@flotilla/bytes';
import { assertNever, invariant } from '@flotilla/errors/internal';
import {
  type Command,
  COMMAND_ANSWER_BYTES_MAX,
  COMMAND_KEYS_READ_MAX,
  COMMAND_KEYS_WRITTEN_MAX,
  type CommandAnswer,
  commandOverLimit,
  type Compare,
  type CompareRelation,
  type DeleteRangeAnswer,
  type DeleteRangeOperation,
  type Expiry,
  invalidCommand,
  isStoredMachineKey,
  keyspacePrefix,
  type KeyValue,
  NO_DEADLINE,
  type NumberAnswer,
  type NumberOperation,
  type Operation,
  type OperationAnswer,
  OWNER_KEYS_READ_MAX,
  type PutAnswer,
  type PutOperation,
  RANGE_PAGE_BYTES,
  type RangeAnswer,
  type RangeOperation,
  reservedKindOf,
  toOneByteString,
  type TxnAnswer,
  type TxnOperation,
} from '@flotilla/protocol/internal';
import { applyKeyCheckpoint, deadlineOf, expireKeys, keyTimeOf, setClocks } from '../expiry/key-expiry.js';
import { checkAttachable, checkGuard, expireLeases, grantLease, revokeLease } from '../lease/lease-commands.js';
import { fits, type Growth, quotaExceeded, uncommittedGrowth } from '../quota/growth.js';
import { calculate, compareNumbers } from './decimal.js';
import { noteImportedKey } from './import-stamps.js';
import { deleteWithEntries, prepareForPut } from './index-entries.js';
import { compositeRange, type CompositeRange } from './key-index.js';
import type { KvStore } from './kv-store.js';
import { isImportMark, markAsImported, unmarkIfRemoved } from './copy-marks.js';
import { createKeyspace, dropKeyspace, keyspaceRefusal } from './named-keyspaces.js';
import { RangeScan, UNCOMMITTED } from './range-scan.js';
import { answerBytesOf, keyValueOf, type Version } from './version.js';

const NO_KEY_TO_KEEP =
  'keepTtl needs a key that exists, and this one is missing or has expired. Add ifExists to skip such a key, or ttlMs to create it';

/**
 * Runs a validated command atomically. It creates one revision if it writes, and none otherwise.
 *
 * @throws {FlotillaError} InvalidArgument, KeyspaceDropped, LeaseExpired, LimitExceeded, QuotaExceeded, Compacted or
 * FutureRevision; nothing is written then
 */
export function executeCommand(store: KvStore, command: Command): CommandAnswer {
  const { operation, keyspace } = command;
  setClocks(store, command);
  checkGuard(store, command);
  switch (operation.kind) {
    case 'compact':
      store.compact(operation.revision);
      return { revision: store.revision, answer: { kind: 'compact' } };
    case 'leaseRevoke':
      return revokeLease(store, command, operation.lease);
    case 'leaseExpire':
      return expireLeases(store, operation.leases);
    case 'leaseCheckpoint': {
      store.leases.checkpoint(operation);
      const deleted = store.expiring.time === undefined ? expireKeys(store, operation.timeMs) : 0;
      // The answer is never read, so it has no kind of its own.
      return { revision: store.commit(), answer: { kind: 'leaseExpire', deleted } };
    }
    case 'keyCheckpoint': {
      const deleted = applyKeyCheckpoint(store, command, operation.keys);
      return { revision: store.commit(), answer: { kind: 'leaseExpire', deleted } };
    }
    case 'keyspaceCreate':
      return createKeyspace(store, keyspace);
    case 'keyspaceDrop':
      return dropKeyspace(store, keyspace);
    case 'leaseKeepAlive':
    case 'leaseList':
      throw invalidCommand('operation', 'leases are kept alive and listed by reads');
    case 'call':
    case 'query':
      throw invalidCommand('operation', 'calls and queries need a state machine');
    default:
      return execute(store, command, operation);
  }
}

function execute(store: KvStore, command: Command, operation: Operation): CommandAnswer {
  const refusal = keyspaceRefusal(store, command.keyspace);
  if (refusal !== undefined) throw refusal;
  try {
    const answer = new Execution(store, command).run(operation);
    const { fullQuota } = command;
    if (fullQuota !== undefined && !fits(uncommittedGrowth(store), fullQuota)) throw quotaExceeded(fullQuota);
    return { revision: store.commit(), answer };
  } catch (error) {
    store.rollback();
    throw error;
  }
}

/** Where a key is in its record. As strings, the keys of one delete could exhaust a heap that it is meant to free. */
type KeyPlace = Pick<Version, 'valueSource' | 'keyStart' | 'keyLength'>;

/**
 * What an operation would add if it were applied now. It changes nothing.
 *
 * @throws {FlotillaError} as `executeCommand`
 */
export function expectedGrowth(store: KvStore, command: Command, operation: Operation): Growth {
  try {
    new Execution(store, command).run(operation);
    return uncommittedGrowth(store);
  } finally {
    store.rollback();
  }
}

/** Which branch each transaction takes, decided before the first operation is done. */
interface Path {
  readonly succeeded: boolean;
  /** For each operation of the branch taken: the path of a nested transaction. */
  readonly nested: readonly (Path | undefined)[];
}

/**
 * Tracks a running command against its limits. Deleted keys never count, because each replica drops them at a different
 * time.
 */
class Execution {
  readonly #store: KvStore;
  readonly #keyspace: number;
  readonly #prefix: string;
  readonly #command: Command;
  readonly #readMax: number;
  #read = 0;
  #written = 0;
  #answerBytes = 0;

  constructor(store: KvStore, command: Command) {
    const { keyspace, owner } = command;
    this.#store = store;
    this.#command = command;
    this.#readMax = owner === undefined ? COMMAND_KEYS_READ_MAX : OWNER_KEYS_READ_MAX;
    this.#keyspace = keyspace;
    this.#prefix = keyspacePrefix(keyspace);
  }

  run(operation: Operation): OperationAnswer {
    return this.#operation(operation, this.#pathOf(operation));
  }

  #operation(operation: Operation, path: Path | undefined): OperationAnswer {
    switch (operation.kind) {
      case 'put':
        return this.#put(operation);
      case 'number':
        return this.#number(operation);
      case 'leaseGrant':
        return grantLease(this.#store, this.#command, operation);
      case 'range':
        return this.#range(operation);
      case 'deleteRange':
        return this.#deleteRange(operation);
      case 'txn':
        invariant(path !== undefined, 'a transaction without its path');
        return this.#txn(operation, path);
      default:
        return assertNever(operation);
    }
  }

  #put(put: PutOperation): PutAnswer {
    const key = this.#prefix + toOneByteString(put.key);
    if (put.lease !== 0) checkAttachable(this.#store, this.#command, put.lease);
    if (put.needsKey === true && this.#store.latest(key) === undefined) throw invalidCommand('keepTtl', NO_KEY_TO_KEEP);
    let { value } = put;
    if (put.ignoreValue) {
      const present = this.#store.latest(key);
      if (present === undefined) throw invalidCommand('key', 'key not found');
      value = present.value;
    }
    if (isStoredMachineKey(key)) noteImportedKey(this.#store, put.key);
    const isStored = put.isOfMachine !== true || prepareForPut(this.#store, key, value, put.keepsMarks === true);
    const before = isStored ? this.#write(key, value, put.lease, put) : undefined;
    if (put.marksCopy === true && (isStored || isImportMark(key))) markAsImported(this.#store, key);
    return { kind: 'put', prevKv: put.prevKv && before !== undefined ? this.#keyValue(before) : undefined };
  }

  #number(operation: NumberOperation): NumberAnswer {
    const key = this.#prefix + toOneByteString(operation.key);
    const value = calculate(operation, this.#store.latest(key)?.value);
    this.#write(key, value, 0, operation);
    return { kind: 'number', value, isBigInt: operation.isBigInt };
  }

  /** Returns the previous live version. */
  #write(key: string, value: Uint8Array, lease: number, { ttlMs, keepTtl }: Expiry): Version | undefined {
    this.#countWritten(1);
    const kept = keepTtl === true ? this.#store.latest(key) : undefined;
    if (kept !== undefined && (kept.lease !== 0 || kept.deadline !== NO_DEADLINE)) {
      return this.#store.put(key, value, kept.lease, kept.deadline);
    }
    return this.#store.put(key, value, lease, deadlineOf(ttlMs, keyTimeOf(this.#command)));
  }

  #range(operation: RangeOperation): RangeAnswer {
    const revision = this.#store.readableRevision(operation.revision);
    const scan = new RangeScan(
      this.#store,
      compositeRange(this.#keyspace, operation),
      operation,
      operation.revision === 0 ? UNCOMMITTED : revision,
      Math.min(RANGE_PAGE_BYTES, COMMAND_ANSWER_BYTES_MAX - this.#answerBytes),
    );
    scan.advance(Number.MAX_SAFE_INTEGER, this.#readMax - this.#read);
    this.#countRead(scan.seen);
    const answer = scan.answer(keyTimeOf(this.#command));
    this.#countAnswer(scan.answerBytes);
    return answer;
  }

  #deleteRange(operation: DeleteRangeOperation): DeleteRangeAnswer {
    const prevKvs: KeyValue[] = [];
    const keys = this.#liveKeys(compositeRange(this.#keyspace, operation), operation.sparesReserved === true);
    this.#countWritten(keys.length);
    const heads: string[] = [];
    for (const { valueSource, keyStart, keyLength } of keys) {
      const key = toOneByteString(valueSource, keyStart, keyStart + keyLength);
      const before = deleteWithEntries(this.#store, key);
      if (operation.prevKv && before !== undefined) prevKvs.push(this.#keyValue(before));
      if (key.endsWith('}') && isStoredMachineKey(key)) heads.push(key);
    }
    for (const head of heads) unmarkIfRemoved(this.#store, head);
    return { kind: 'deleteRange', deleted: keys.length, prevKvs };
  }

  /** Collects the live keys of a range first, because deleting changes the index during the walk. */
  #liveKeys({ low, high, single }: CompositeRange, sparesReserved: boolean): KeyPlace[] {
    if (single) {
      this.#countRead(1);
      const version = this.#store.latest(low);
      return version === undefined ? [] : [version];
    }
    const keys: KeyPlace[] = [];
    for (const [key, { newest }] of this.#store.ascending(low, 'live')) {
      if (key >= high) break;
      if (newest.deleted) continue;
      this.#countRead(1);
      if (sparesReserved && reservedKindOf(this.#keyspace, key.slice(this.#prefix.length)) !== undefined) continue;
      keys.push({ valueSource: newest.valueSource, keyStart: newest.keyStart, keyLength: newest.keyLength });
    }
    return keys;
  }

  #txn(txn: TxnOperation, path: Path): TxnAnswer {
    const branch = path.succeeded ? txn.success : txn.failure;
    const answers = branch.map((operation, at) => this.#operation(operation, path.nested[at]));
    return { kind: 'txn', succeeded: path.succeeded, answers };
  }

  #pathOf(operation: Operation): Path | undefined {
    if (operation.kind !== 'txn') return undefined;
    const succeeded = operation.compares.every((condition) => this.#holds(condition));
    const branch = succeeded ? operation.success : operation.failure;
    return { succeeded, nested: branch.map((member) => this.#pathOf(member)) };
  }

  #holds(condition: Compare): boolean {
    const { low, high, single } = compositeRange(this.#keyspace, condition);
    if (single) {
      this.#countRead(1);
      return holdsFor(condition, this.#store.latest(low));
    }
    let found = false;
    for (const [key, { newest }] of this.#store.ascending(low, 'live')) {
      if (key >= high) break;
      if (newest.deleted) continue;
      this.#countRead(1);
      found = true;
      if (!holdsFor(condition, newest)) return false;
    }
    return found || holdsFor(condition, undefined);
  }

  #keyValue(version: Version): KeyValue {
    this.#countAnswer(answerBytesOf(version));
    return keyValueOf(version);
  }

  #countRead(keys: number): void {
    this.#read += keys;
    if (this.#read > this.#readMax) throw commandOverLimit('keys read by one command', this.#readMax, this.#read);
  }

  #countWritten(keys: number): void {
    this.#written += keys;
    if (this.#written <= COMMAND_KEYS_WRITTEN_MAX) return;
    throw commandOverLimit('keys written by one command', COMMAND_KEYS_WRITTEN_MAX, this.#written);
  }

  #countAnswer(bytes: number): void {
    this.#answerBytes += bytes;
    if (this.#answerBytes <= COMMAND_ANSWER_BYTES_MAX) return;
    throw commandOverLimit('bytes in one answer', COMMAND_ANSWER_BYTES_MAX, this.#answerBytes);
  }
}

function holdsFor(condition: Compare, found: Version | undefined): boolean {
  const { relation, operand } = condition;
  if (typeof operand === 'number') return relates(relation, numberOf(condition, found) - operand);
  if (condition.isNumeric === true) return relates(relation, compareNumbers(found, operand));
  return found !== undefined && relates(relation, compareBytes(found.value, operand));
}

function numberOf({ target }: Compare, found: Version | undefined): number {
  if (found === undefined) return 0;
  if (target === 'value') throw invalidCommand('operand', 'a compare of value needs bytes');
  return found[target];
}

function relates(relation: CompareRelation, difference: number): boolean {
  switch (relation) {
    case 'equal':
      return difference === 0;
    case 'notEqual':
      return difference !== 0;
    case 'greater':
      return difference > 0;
    case 'less':
      return difference < 0;
    case 'atLeast':
      return difference >= 0;
    case 'atMost':
      return difference <= 0;
    default:
      return assertNever(relation);
  }
}
