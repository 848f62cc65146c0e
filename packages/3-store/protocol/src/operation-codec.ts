import { blob, type ByteReader, type ByteWriter, list, struct, union, varint } from '@flotilla/bytes/internal';
import {
  COMMAND_VERSION,
  LEASE_COMMAND_VERSION,
  LEVEL_3_COMMAND_VERSION,
  LEVEL_4_COMMAND_VERSION,
  LEVEL_8_COMMAND_VERSION,
  LEVEL_9_COMMAND_VERSION,
  LEVEL_12_COMMAND_VERSION,
} from './command-formats.js';
import { CLOCK_ORIGINS } from './key-checkpoint.js';
import { REQUEST_BYTES_MAX, TXN_OPERATIONS_MAX } from './limits.js';
import {
  type Command,
  type Compare,
  type CompareRelation,
  type CompareTarget,
  type DeleteRangeOperation,
  type Expiry,
  expiryOf,
  type NumberOperation,
  type Operation,
  type Listing,
  type PutOperation,
  type RangeOperation,
  type SortOrder,
  type SortTarget,
  type TxnOperation,
} from './operation.js';
import * as Flag from './operation-flags.js';

/** Kinds of operation as they are in the log. Never renumbered. */
const OperationKind = {
  put: 1,
  deleteRange: 2,
  txn: 3,
  compact: 4,
  range: 5,
  leaseGrant: 6,
  leaseRevoke: 7,
  leaseExpire: 8,
  leaseKeepAlive: 9,
  leaseList: 10,
  leaseCheckpoint: 11,
  exactLeaseGrant: 12,
  call: 13,
  query: 14,
  rangeWithTtl: 15,
  number: 16,
  keyspaceCreate: 17,
  keyspaceDrop: 18,
  permitGrant: 19,
  growingChange: 20,
  freeingChange: 21,
  keyCheckpoint: 24,
  listing: 30,
} as const;

/** Stands for the lease of a put in a format version without leases. Every release refuses such a put. */
export const NO_SUCH_LEASE = -1;

const SORT_TARGETS: readonly SortTarget[] = ['key', 'version', 'create', 'mod', 'value'];
const SORT_ORDERS: readonly SortOrder[] = ['none', 'ascend', 'descend'];
const COMPARE_TARGETS: readonly CompareTarget[] = ['version', 'create', 'mod', 'value'];
const COMPARE_RELATIONS: readonly CompareRelation[] = ['equal', 'notEqual', 'greater', 'less', 'atLeast', 'atMost'];
const LISTINGS: readonly Listing['of'][] = ['instances', 'entries', 'moved'];
const NUMBER_ACTIONS: readonly NumberOperation['action'][] = ['add', 'min', 'max'];

/** The operations that cannot be part of a transaction. */
const GROUP_OPERATION = union('kind of operation', {
  compact: [OperationKind.compact, { revision: varint }],
  leaseRevoke: [OperationKind.leaseRevoke, { lease: varint }],
  leaseExpire: [OperationKind.leaseExpire, { leases: list(struct({ keyspace: varint, lease: varint })) }],
  leaseKeepAlive: [OperationKind.leaseKeepAlive, { leases: list(varint) }],
  leaseList: [OperationKind.leaseList, { lease: varint }],
  leaseCheckpoint: [
    OperationKind.leaseCheckpoint,
    { term: varint, timeMs: varint, leases: list(struct({ keyspace: varint, lease: varint, deadline: varint })) },
  ],
  call: [OperationKind.call, { key: blob(), body: blob() }],
  query: [OperationKind.query, { key: blob(), body: blob() }],
  keyspaceCreate: [OperationKind.keyspaceCreate, {}],
  keyspaceDrop: [OperationKind.keyspaceDrop, {}],
  keyCheckpoint: [OperationKind.keyCheckpoint, { keys: list(blob()), origins: CLOCK_ORIGINS }],
});

/** The version in which each kind of `GROUP_OPERATION` appeared. */
const GROUP_OPERATION_VERSIONS: ReadonlyMap<number, number> = /* @__PURE__ */ (() =>
  new Map([
    [OperationKind.compact, COMMAND_VERSION],
    [OperationKind.leaseRevoke, LEASE_COMMAND_VERSION],
    [OperationKind.leaseExpire, LEASE_COMMAND_VERSION],
    [OperationKind.leaseKeepAlive, LEASE_COMMAND_VERSION],
    [OperationKind.leaseList, LEASE_COMMAND_VERSION],
    [OperationKind.leaseCheckpoint, LEVEL_3_COMMAND_VERSION],
    [OperationKind.call, LEVEL_3_COMMAND_VERSION],
    [OperationKind.query, LEVEL_3_COMMAND_VERSION],
    [OperationKind.keyspaceCreate, LEVEL_3_COMMAND_VERSION],
    [OperationKind.keyspaceDrop, LEVEL_3_COMMAND_VERSION],
    [OperationKind.keyCheckpoint, LEVEL_4_COMMAND_VERSION],
  ]))();

/** Oversized keys are read up to this length, so that they are refused as too long and not as malformed. */
const KEY_BYTES_READ_MAX = REQUEST_BYTES_MAX;

/** The number that precedes the fields of an operation. */
export function kindOf(operation: Command['operation']): number {
  if (operation.kind === 'leaseGrant' && operation.isPermit === true) return OperationKind.permitGrant;
  if (operation.kind === 'leaseGrant' && operation.isExact === true) return OperationKind.exactLeaseGrant;
  if (operation.kind === 'range' && operation.listing !== undefined) return OperationKind.listing;
  if (operation.kind === 'range' && operation.withTtl === true) return OperationKind.rangeWithTtl;
  if (operation.kind === 'call' && operation.effect === 'grows') return OperationKind.growingChange;
  if (operation.kind === 'call' && operation.effect === 'frees') return OperationKind.freeingChange;
  return OperationKind[operation.kind];
}

/** Appends the fields of an operation. */
export function writeOperation(writer: ByteWriter, operation: Command['operation']): void {
  switch (operation.kind) {
    case 'leaseGrant':
      writer.varint(operation.lease);
      return writer.varint(operation.ttlMs);
    case 'put':
      return writePut(writer, operation);
    case 'number':
      return writeNumber(writer, operation);
    case 'range':
      writeRange(writer, operation);
      return operation.listing && writeListing(writer, operation.listing);
    case 'deleteRange':
      return writeDeleteRange(writer, operation);
    case 'txn':
      return writeTxn(writer, operation);
    default:
      return GROUP_OPERATION.writeFields(writer, operation);
  }
}

function writePut(writer: ByteWriter, put: PutOperation): void {
  const flags = (put.prevKv ? Flag.PUT_PREV_KV : 0) | (put.ignoreValue ? Flag.PUT_IGNORE_VALUE : 0);
  const ofMachine =
    (put.isOfMachine === true ? Flag.PUT_OF_MACHINE : 0) | (put.keepsMarks === true ? Flag.PUT_KEEPS_MARKS : 0);
  const ofLevel12 =
    (put.needsKey === true ? Flag.PUT_NEEDS_KEY : 0) | (put.marksCopy === true ? Flag.PUT_MARKS_COPY : 0);
  writeFlagsAndExpiry(writer, flags | ofMachine | ofLevel12, put);
  writer.varint(put.lease);
  writer.bytes(put.key);
  writer.bytes(put.value);
}

function writeListing(writer: ByteWriter, { of, within }: Listing): void {
  writer.u8(LISTINGS.indexOf(of));
  writer.bytes(within.key);
  writer.bytes(within.end);
}

function writeNumber(writer: ByteWriter, operation: NumberOperation): void {
  writeFlagsAndExpiry(writer, operation.isBigInt ? Flag.NUMBER_IS_BIGINT : 0, operation);
  writer.u8(NUMBER_ACTIONS.indexOf(operation.action));
  writer.bytes(operation.key);
  writer.bytes(operation.operand);
}

function writeFlagsAndExpiry(writer: ByteWriter, flags: number, { ttlMs, keepTtl }: Expiry): void {
  writer.u8(flags | (ttlMs === undefined ? 0 : Flag.HAS_TTL) | (keepTtl === true ? Flag.KEEP_TTL : 0));
  if (ttlMs !== undefined) writer.varint(ttlMs);
}

function writeDeleteRange(writer: ByteWriter, operation: DeleteRangeOperation): void {
  const { key, end } = operation;
  writer.u8(
    (operation.prevKv ? Flag.DELETE_PREV_KV : 0) |
      (end === undefined ? 0 : Flag.DELETE_HAS_END) |
      (operation.sparesReserved === true ? Flag.DELETE_SPARES_RESERVED : 0),
  );
  writer.bytes(key);
  if (end !== undefined) writer.bytes(end);
}

function writeRange(writer: ByteWriter, range: RangeOperation): void {
  const { key, end, revision, limit } = range;
  const sorted = range.sortTarget !== 'key' || range.sortOrder !== 'none';
  const filtered =
    range.minModRevision !== 0 ||
    range.maxModRevision !== 0 ||
    range.minCreateRevision !== 0 ||
    range.maxCreateRevision !== 0;
  writer.u8(
    (end === undefined ? 0 : Flag.RANGE_HAS_END) |
      (range.keysOnly ? Flag.RANGE_KEYS_ONLY : 0) |
      (range.countOnly ? Flag.RANGE_COUNT_ONLY : 0) |
      (range.count === 'returned' ? Flag.RANGE_COUNT_RETURNED : 0) |
      (sorted ? Flag.RANGE_SORTED : 0) |
      (limit === 0 ? 0 : Flag.RANGE_LIMITED) |
      (revision === 0 ? 0 : Flag.RANGE_AT_REVISION) |
      (filtered ? Flag.RANGE_FILTERED : 0),
  );
  writer.bytes(key);
  if (end !== undefined) writer.bytes(end);
  if (sorted) writer.u8(SORT_TARGETS.indexOf(range.sortTarget) * 4 + SORT_ORDERS.indexOf(range.sortOrder));
  if (limit !== 0) writer.varint(limit);
  if (revision !== 0) writer.varint(revision);
  if (filtered) {
    writer.varint(range.minModRevision);
    writer.varint(range.maxModRevision);
    writer.varint(range.minCreateRevision);
    writer.varint(range.maxCreateRevision);
  }
}

function writeTxn(writer: ByteWriter, txn: TxnOperation): void {
  writer.varint(txn.compares.length);
  for (const compare of txn.compares) writeCompare(writer, compare);
  writeOperations(writer, txn.success);
  writeOperations(writer, txn.failure);
}

function writeOperations(writer: ByteWriter, operations: readonly Operation[]): void {
  writer.varint(operations.length);
  for (const operation of operations) {
    writer.u8(kindOf(operation));
    writeOperation(writer, operation);
  }
}

function writeCompare(writer: ByteWriter, compare: Compare): void {
  const relation = COMPARE_RELATIONS.indexOf(compare.relation);
  writer.u8(COMPARE_TARGETS.indexOf(compare.target) * 4 + (relation & 3));
  writer.u8(
    (compare.end === undefined ? 0 : Flag.COMPARE_HAS_END) |
      (compare.isNumeric === true ? Flag.COMPARE_NUMERIC : 0) |
      (relation & Flag.COMPARE_LATER_RELATION),
  );
  writer.bytes(compare.key);
  if (compare.end !== undefined) writer.bytes(compare.end);
  if (typeof compare.operand === 'number') writer.varint(compare.operand);
  else writer.bytes(compare.operand);
}

/** Reads the fields of an operation. What the version lacks is malformed, as it is for the release of that version. */
export function readOperation(reader: ByteReader, kind: number, version: number): Command['operation'] {
  if (version >= (GROUP_OPERATION_VERSIONS.get(kind) ?? Infinity)) return GROUP_OPERATION.readFields(reader, kind);
  const isChange = kind === OperationKind.growingChange || kind === OperationKind.freeingChange;
  if (isChange && version >= LEVEL_4_COMMAND_VERSION) {
    const effect = kind === OperationKind.growingChange ? 'grows' : 'frees';
    return { kind: 'call', key: reader.bytes(), body: reader.bytes(), effect };
  }
  if (kind === OperationKind.listing) return { ...readRange(reader), listing: readListing(reader) };
  return readMember(reader, kind, TXN_OPERATIONS_MAX, version);
}

function readListing(reader: ByteReader): Listing {
  const of = LISTINGS[reader.u8()] ?? reader.fail('unknown kind of listing');
  return { of, within: { key: reader.bytes(KEY_BYTES_READ_MAX), end: reader.bytes(KEY_BYTES_READ_MAX) } };
}

/** `depthLeft`: the remaining depth of nested transactions. */
function readMember(reader: ByteReader, kind: number, depthLeft: number, version: number): Operation {
  switch (kind) {
    case OperationKind.put:
      return readPut(reader, version);
    case OperationKind.range:
      return readRange(reader);
    case OperationKind.deleteRange:
      return readDeleteRange(reader, version);
    case OperationKind.txn:
      return readTxn(reader, depthLeft, version);
    case OperationKind.leaseGrant:
      if (version < LEASE_COMMAND_VERSION) break;
      return { kind: 'leaseGrant', lease: reader.varint(), ttlMs: reader.varint() };
    case OperationKind.exactLeaseGrant:
      if (version < LEVEL_3_COMMAND_VERSION) break;
      return { kind: 'leaseGrant', lease: reader.varint(), ttlMs: reader.varint(), isExact: true };
    case OperationKind.permitGrant:
      if (version < LEVEL_3_COMMAND_VERSION) break;
      return { kind: 'leaseGrant', lease: reader.varint(), ttlMs: reader.varint(), isPermit: true };
    case OperationKind.rangeWithTtl:
      if (version < LEVEL_3_COMMAND_VERSION) break;
      return { ...readRange(reader), withTtl: true };
    case OperationKind.number:
      if (version < LEVEL_3_COMMAND_VERSION) break;
      return readNumber(reader);
  }
  return reader.fail(`unknown kind of operation ${kind}`);
}

/** Reads a byte of flags, and refuses those outside `known`. */
export function readFlags(reader: ByteReader, known: number): number {
  const flags = reader.u8();
  if ((flags & ~known) !== 0) reader.fail(`unknown flags ${flags}`);
  return flags;
}

function readPut(reader: ByteReader, version: number): PutOperation {
  const expiryFlags = version < LEVEL_3_COMMAND_VERSION ? 0 : Flag.HAS_TTL | Flag.KEEP_TTL;
  const machineFlag = version < LEVEL_8_COMMAND_VERSION ? 0 : Flag.PUT_OF_MACHINE;
  const marksFlag = version < LEVEL_9_COMMAND_VERSION ? 0 : Flag.PUT_KEEPS_MARKS;
  const level12Flags = version < LEVEL_12_COMMAND_VERSION ? 0 : Flag.PUT_NEEDS_KEY | Flag.PUT_MARKS_COPY;
  const laterFlags = expiryFlags | machineFlag | marksFlag | level12Flags;
  const flags = readFlags(reader, Flag.PUT_PREV_KV | Flag.PUT_IGNORE_VALUE | laterFlags);
  const expiry = readExpiry(reader, flags);
  const named = reader.varint();
  const lease = named === 0 || version >= LEASE_COMMAND_VERSION ? named : NO_SUCH_LEASE;
  const key = reader.bytes(KEY_BYTES_READ_MAX);
  const value = reader.bytes();
  return {
    kind: 'put',
    key,
    value,
    lease,
    prevKv: (flags & Flag.PUT_PREV_KV) !== 0,
    ignoreValue: (flags & Flag.PUT_IGNORE_VALUE) !== 0,
    ...((flags & Flag.PUT_OF_MACHINE) !== 0 && { isOfMachine: true }),
    ...((flags & Flag.PUT_KEEPS_MARKS) !== 0 && { keepsMarks: true }),
    ...((flags & Flag.PUT_NEEDS_KEY) !== 0 && { needsKey: true }),
    ...((flags & Flag.PUT_MARKS_COPY) !== 0 && { marksCopy: true }),
    ...expiry,
  };
}

function readNumber(reader: ByteReader): NumberOperation {
  const flags = readFlags(reader, Flag.NUMBER_IS_BIGINT | Flag.HAS_TTL | Flag.KEEP_TTL);
  const expiry = readExpiry(reader, flags);
  return {
    kind: 'number',
    action: NUMBER_ACTIONS[reader.u8()] ?? reader.fail('unknown action on a number'),
    key: reader.bytes(KEY_BYTES_READ_MAX),
    operand: reader.bytes(),
    isBigInt: (flags & Flag.NUMBER_IS_BIGINT) !== 0,
    ...expiry,
  };
}

function readExpiry(reader: ByteReader, flags: number): Expiry | undefined {
  return expiryOf({
    ttlMs: (flags & Flag.HAS_TTL) === 0 ? undefined : reader.varint(),
    keepTtl: (flags & Flag.KEEP_TTL) !== 0,
  });
}

function readDeleteRange(reader: ByteReader, version: number): DeleteRangeOperation {
  const laterFlags = version < LEVEL_4_COMMAND_VERSION ? 0 : Flag.DELETE_SPARES_RESERVED;
  const flags = readFlags(reader, Flag.DELETE_PREV_KV | Flag.DELETE_HAS_END | laterFlags);
  const key = reader.bytes(KEY_BYTES_READ_MAX);
  const end = (flags & Flag.DELETE_HAS_END) !== 0 ? reader.bytes(KEY_BYTES_READ_MAX) : undefined;
  return {
    kind: 'deleteRange',
    key,
    end,
    prevKv: (flags & Flag.DELETE_PREV_KV) !== 0,
    ...((flags & Flag.DELETE_SPARES_RESERVED) !== 0 && { sparesReserved: true }),
  };
}

function readRange(reader: ByteReader): RangeOperation {
  const flags = readFlags(reader, 255);
  const key = reader.bytes(KEY_BYTES_READ_MAX);
  const end = (flags & Flag.RANGE_HAS_END) !== 0 ? reader.bytes(KEY_BYTES_READ_MAX) : undefined;
  const sort = (flags & Flag.RANGE_SORTED) !== 0 ? reader.u8() : 0;
  const sortTarget = SORT_TARGETS[sort >> 2] ?? reader.fail(`unknown sort ${sort}`);
  const sortOrder = SORT_ORDERS[sort & 3] ?? reader.fail(`unknown sort ${sort}`);
  const limit = (flags & Flag.RANGE_LIMITED) !== 0 ? reader.varint() : 0;
  const revision = (flags & Flag.RANGE_AT_REVISION) !== 0 ? reader.varint() : 0;
  const filtered = (flags & Flag.RANGE_FILTERED) !== 0;
  return {
    kind: 'range',
    key,
    end,
    revision,
    limit,
    sortTarget,
    sortOrder,
    keysOnly: (flags & Flag.RANGE_KEYS_ONLY) !== 0,
    countOnly: (flags & Flag.RANGE_COUNT_ONLY) !== 0,
    count: (flags & Flag.RANGE_COUNT_RETURNED) !== 0 ? 'returned' : 'total',
    minModRevision: filtered ? reader.varint() : 0,
    maxModRevision: filtered ? reader.varint() : 0,
    minCreateRevision: filtered ? reader.varint() : 0,
    maxCreateRevision: filtered ? reader.varint() : 0,
  };
}

/** Minimum sizes of a compare and an operation, used to reject impossible counts early. */
const COMPARE_BYTES_MIN = 4;
const OPERATION_BYTES_MIN = 3;

function readTxn(reader: ByteReader, depthLeft: number, version: number): TxnOperation {
  if (depthLeft === 0) reader.fail('transactions nested too deep');
  const compares: Compare[] = [];
  for (let left = reader.count(COMPARE_BYTES_MIN); left > 0; left--) compares.push(readCompare(reader, version));
  return {
    kind: 'txn',
    compares,
    success: readOperations(reader, depthLeft - 1, version),
    failure: readOperations(reader, depthLeft - 1, version),
  };
}

function readOperations(reader: ByteReader, depthLeft: number, version: number): Operation[] {
  const operations: Operation[] = [];
  for (let left = reader.count(OPERATION_BYTES_MIN); left > 0; left--) {
    operations.push(readMember(reader, reader.u8(), depthLeft, version));
  }
  return operations;
}

function readCompare(reader: ByteReader, version: number): Compare {
  const code = reader.u8();
  const target = COMPARE_TARGETS[code >> 2] ?? reader.fail(`unknown compare ${code}`);
  const laterFlags = version < LEVEL_3_COMMAND_VERSION ? 0 : Flag.COMPARE_NUMERIC | Flag.COMPARE_LATER_RELATION;
  const flags = readFlags(reader, Flag.COMPARE_HAS_END | laterFlags);
  const relation =
    COMPARE_RELATIONS[(code & 3) | (flags & Flag.COMPARE_LATER_RELATION)] ?? reader.fail(`unknown compare ${code}`);
  const key = reader.bytes(KEY_BYTES_READ_MAX);
  const end = (flags & Flag.COMPARE_HAS_END) !== 0 ? reader.bytes(KEY_BYTES_READ_MAX) : undefined;
  const operand = target === 'value' ? reader.bytes() : reader.varint();
  return { key, end, target, relation, operand, ...((flags & Flag.COMPARE_NUMERIC) !== 0 && { isNumeric: true }) };
}
