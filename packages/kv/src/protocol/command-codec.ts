import { ByteReader, ByteWriter, MalformedBytes } from '@flotilla/bytes';
import { blob, list, struct, union, varint } from '@flotilla/bytes/internal';
import type { FlotillaError } from '@flotilla/errors';
import { incompatibleVersion, malformedFrame } from '@flotilla/errors/internal';
import { REQUEST_BYTES_MAX, TXN_OPERATIONS_MAX } from './limits.js';
import type {
  Command,
  Compare,
  CompareRelation,
  CompareTarget,
  DeleteRangeOperation,
  Operation,
  PutOperation,
  RangeOperation,
  SortOrder,
  SortTarget,
  TxnOperation,
} from './operation.js';

/** The format version, the first byte of each command. Commands are in the log, so every version stays readable. */
export const COMMAND_VERSION = 1;
/**
 * Version of commands that need leases. The format is the same, but a replica of the first release would reject what
 * the others apply. It must not receive such a command, and stops if it does.
 */
export const LEASE_COMMAND_VERSION = 2;
/** Version of checkpoints, exact grants, calls and queries, which need cluster level 3. The format is unchanged. */
export const LEASE_TIME_COMMAND_VERSION = 3;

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
} as const;

/** Stands for the lease of a put in a format version without leases. Every release refuses such a put. */
export const NO_SUCH_LEASE = -1;

const SORT_TARGETS: readonly SortTarget[] = ['key', 'version', 'create', 'mod', 'value'];
const SORT_ORDERS: readonly SortOrder[] = ['none', 'ascend', 'descend'];
const COMPARE_TARGETS: readonly CompareTarget[] = ['version', 'create', 'mod', 'value'];
const COMPARE_RELATIONS: readonly CompareRelation[] = ['equal', 'notEqual', 'greater', 'less'];

const PUT_PREV_KV = 1;
const PUT_IGNORE_VALUE = 2;
const DELETE_PREV_KV = 1;
const DELETE_HAS_END = 2;
const RANGE_HAS_END = 1;
const RANGE_KEYS_ONLY = 2;
const RANGE_COUNT_ONLY = 4;
const RANGE_COUNT_RETURNED = 8;
const RANGE_SORTED = 16;
const RANGE_LIMITED = 32;
const RANGE_AT_REVISION = 64;
const RANGE_FILTERED = 128;
const COMPARE_HAS_END = 1;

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
});

/** Oversized keys are read up to this length, so that they are refused as too long and not as malformed. */
const KEY_BYTES_READ_MAX = REQUEST_BYTES_MAX;

/** Reused, because copying a small result is cheaper than allocating a writer for it. */
const scratch = new ByteWriter(1_024);
const SCRATCH_BYTES_MAX = 65_536;

/** The bytes that `write` appends for a value. */
export function encodeWith<T>(write: (writer: ByteWriter, value: T) => void, value: T): Uint8Array {
  scratch.reset();
  write(scratch, value);
  return scratch.length > SCRATCH_BYTES_MAX ? scratch.take() : scratch.copy();
}

/** Encodes a command: version, kind, keyspace, then the fields of that kind. */
export function encodeCommand(command: Command): Uint8Array {
  return encodeWith(writeCommand, command);
}

/** Appends the bytes of a command. */
export function writeCommand(writer: ByteWriter, command: Command): void {
  const { operation, splits = 0 } = command;
  writer.u8(Math.max(versionOf(operation), splits > 0 ? LEASE_COMMAND_VERSION : COMMAND_VERSION));
  writer.u8(kindOf(operation));
  writer.varint(command.keyspace);
  writeOperation(writer, operation);
  if (splits > 0) writer.varint(splits);
}

/** Whether an operation needs replicas that support leases. */
export function needsLeases(operation: Command['operation']): boolean {
  return versionOf(operation) >= LEASE_COMMAND_VERSION;
}

/** The lowest version that has the operation. */
function versionOf(operation: Command['operation']): number {
  switch (operation.kind) {
    case 'put':
      return operation.lease === 0 ? COMMAND_VERSION : LEASE_COMMAND_VERSION;
    case 'txn':
      return operation.failure.reduce(higherVersion, operation.success.reduce(higherVersion, COMMAND_VERSION));
    case 'range':
    case 'deleteRange':
    case 'compact':
      return COMMAND_VERSION;
    default:
      return kindOf(operation) >= OperationKind.leaseCheckpoint ? LEASE_TIME_COMMAND_VERSION : LEASE_COMMAND_VERSION;
  }
}

function higherVersion(version: number, operation: Operation): number {
  return Math.max(version, versionOf(operation));
}

function kindOf(operation: Command['operation']): number {
  const isExactGrant = operation.kind === 'leaseGrant' && operation.isExact === true;
  return OperationKind[isExactGrant ? 'exactLeaseGrant' : operation.kind];
}

function writeOperation(writer: ByteWriter, operation: Command['operation']): void {
  switch (operation.kind) {
    case 'leaseGrant':
      writer.varint(operation.lease);
      return writer.varint(operation.ttlMs);
    case 'put':
      return writePut(writer, operation);
    case 'range':
      return writeRange(writer, operation);
    case 'deleteRange':
      return writeDeleteRange(writer, operation);
    case 'txn':
      return writeTxn(writer, operation);
    default:
      return GROUP_OPERATION.writeFields(writer, operation);
  }
}

function writePut(writer: ByteWriter, put: PutOperation): void {
  writer.u8((put.prevKv ? PUT_PREV_KV : 0) | (put.ignoreValue ? PUT_IGNORE_VALUE : 0));
  writer.varint(put.lease);
  writer.bytes(put.key);
  writer.bytes(put.value);
}

function writeDeleteRange(writer: ByteWriter, operation: DeleteRangeOperation): void {
  const { key, end } = operation;
  writer.u8((operation.prevKv ? DELETE_PREV_KV : 0) | (end === undefined ? 0 : DELETE_HAS_END));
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
    (end === undefined ? 0 : RANGE_HAS_END) |
      (range.keysOnly ? RANGE_KEYS_ONLY : 0) |
      (range.countOnly ? RANGE_COUNT_ONLY : 0) |
      (range.count === 'returned' ? RANGE_COUNT_RETURNED : 0) |
      (sorted ? RANGE_SORTED : 0) |
      (limit === 0 ? 0 : RANGE_LIMITED) |
      (revision === 0 ? 0 : RANGE_AT_REVISION) |
      (filtered ? RANGE_FILTERED : 0),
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
  writer.u8(COMPARE_TARGETS.indexOf(compare.target) * 4 + COMPARE_RELATIONS.indexOf(compare.relation));
  writer.u8(compare.end === undefined ? 0 : COMPARE_HAS_END);
  writer.bytes(compare.key);
  if (compare.end !== undefined) writer.bytes(compare.end);
  if (typeof compare.operand === 'number') writer.varint(compare.operand);
  else writer.bytes(compare.operand);
}

/**
 * Decodes a command; keys and values are views of `bytes`. `checkCommand` validates the result.
 *
 * @throws {FlotillaError} IncompatibleVersion for a newer version, otherwise MalformedFrame
 */
export function decodeCommand(bytes: Uint8Array): Command {
  const reader = new ByteReader(bytes);
  try {
    const version = reader.u8();
    if (!isKnownVersion(version)) throw unknownCommandVersion(version);
    const kind = reader.u8();
    const keyspace = reader.varint();
    const operation = readTopLevel(reader, kind, version);
    const splits = version >= LEASE_COMMAND_VERSION && reader.remaining > 0 ? reader.varint() : undefined;
    if (splits === 0) reader.fail('a count of 0 splits must be left out');
    reader.end();
    return splits === undefined ? { keyspace, operation } : { keyspace, operation, splits };
  } catch (error) {
    throw malformedAsFrame(error, 'command');
  }
}

/** The format version of an encoded command; undefined if it is empty. */
export function commandVersion(command: Uint8Array): number | undefined {
  return command[0];
}

/** Whether this software reads commands of a version. */
export function isKnownVersion(version: number): boolean {
  return version >= COMMAND_VERSION && version <= LEASE_TIME_COMMAND_VERSION;
}

/** The error for a command of an unknown version. */
export function unknownCommandVersion(version: number): FlotillaError<'IncompatibleVersion'> {
  const message = `a command has format ${version}, this software reads up to ${LEASE_TIME_COMMAND_VERSION}; upgrade this node`;
  return incompatibleVersion(String(LEASE_TIME_COMMAND_VERSION), String(version), message);
}

/** Converts the error of a reader whose bytes are not a valid `what`. */
export function unreadable(what: string): (cause: MalformedBytes) => FlotillaError<'MalformedFrame'> {
  return (cause) => malformedFrame(cause.message, { message: `not a ${what}: ${cause.message}`, cause });
}

/** Converts MalformedBytes to MalformedFrame, and returns any other error as it is. */
export function malformedAsFrame(error: unknown, what: string): unknown {
  return error instanceof MalformedBytes ? unreadable(what)(error) : error;
}

function readTopLevel(reader: ByteReader, kind: number, version: number): Command['operation'] {
  const isGroupOperation =
    kind === OperationKind.compact ||
    (kind >= OperationKind.leaseRevoke && kind <= OperationKind.leaseList && version >= LEASE_COMMAND_VERSION) ||
    ((kind === OperationKind.leaseCheckpoint || kind >= OperationKind.call) && version >= LEASE_TIME_COMMAND_VERSION);
  if (isGroupOperation) return GROUP_OPERATION.readFields(reader, kind);
  return readOperation(reader, kind, TXN_OPERATIONS_MAX, version);
}

/** `depthLeft`: the remaining depth of nested transactions. */
function readOperation(reader: ByteReader, kind: number, depthLeft: number, version: number): Operation {
  switch (kind) {
    case OperationKind.put:
      return readPut(reader, version);
    case OperationKind.range:
      return readRange(reader);
    case OperationKind.deleteRange:
      return readDeleteRange(reader);
    case OperationKind.txn:
      return readTxn(reader, depthLeft, version);
    case OperationKind.leaseGrant:
      if (version < LEASE_COMMAND_VERSION) break;
      return { kind: 'leaseGrant', lease: reader.varint(), ttlMs: reader.varint() };
    case OperationKind.exactLeaseGrant:
      if (version < LEASE_TIME_COMMAND_VERSION) break;
      return { kind: 'leaseGrant', lease: reader.varint(), ttlMs: reader.varint(), isExact: true };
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
  const flags = readFlags(reader, PUT_PREV_KV | PUT_IGNORE_VALUE);
  const named = reader.varint();
  const lease = named === 0 || version >= LEASE_COMMAND_VERSION ? named : NO_SUCH_LEASE;
  const key = reader.bytes(KEY_BYTES_READ_MAX);
  const value = reader.bytes();
  return {
    kind: 'put',
    key,
    value,
    lease,
    prevKv: (flags & PUT_PREV_KV) !== 0,
    ignoreValue: (flags & PUT_IGNORE_VALUE) !== 0,
  };
}

function readDeleteRange(reader: ByteReader): DeleteRangeOperation {
  const flags = readFlags(reader, DELETE_PREV_KV | DELETE_HAS_END);
  const key = reader.bytes(KEY_BYTES_READ_MAX);
  const end = (flags & DELETE_HAS_END) !== 0 ? reader.bytes(KEY_BYTES_READ_MAX) : undefined;
  return { kind: 'deleteRange', key, end, prevKv: (flags & DELETE_PREV_KV) !== 0 };
}

function readRange(reader: ByteReader): RangeOperation {
  const flags = readFlags(reader, 255);
  const key = reader.bytes(KEY_BYTES_READ_MAX);
  const end = (flags & RANGE_HAS_END) !== 0 ? reader.bytes(KEY_BYTES_READ_MAX) : undefined;
  const sort = (flags & RANGE_SORTED) !== 0 ? reader.u8() : 0;
  const sortTarget = SORT_TARGETS[sort >> 2] ?? reader.fail(`unknown sort ${sort}`);
  const sortOrder = SORT_ORDERS[sort & 3] ?? reader.fail(`unknown sort ${sort}`);
  const limit = (flags & RANGE_LIMITED) !== 0 ? reader.varint() : 0;
  const revision = (flags & RANGE_AT_REVISION) !== 0 ? reader.varint() : 0;
  const filtered = (flags & RANGE_FILTERED) !== 0;
  return {
    kind: 'range',
    key,
    end,
    revision,
    limit,
    sortTarget,
    sortOrder,
    keysOnly: (flags & RANGE_KEYS_ONLY) !== 0,
    countOnly: (flags & RANGE_COUNT_ONLY) !== 0,
    count: (flags & RANGE_COUNT_RETURNED) !== 0 ? 'returned' : 'total',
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
  for (let left = reader.count(COMPARE_BYTES_MIN); left > 0; left--) compares.push(readCompare(reader));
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
    operations.push(readOperation(reader, reader.u8(), depthLeft, version));
  }
  return operations;
}

function readCompare(reader: ByteReader): Compare {
  const code = reader.u8();
  const target = COMPARE_TARGETS[code >> 2] ?? reader.fail(`unknown compare ${code}`);
  const relation = COMPARE_RELATIONS[code & 3] ?? reader.fail(`unknown compare ${code}`);
  const flags = readFlags(reader, COMPARE_HAS_END);
  const key = reader.bytes(KEY_BYTES_READ_MAX);
  const end = (flags & COMPARE_HAS_END) !== 0 ? reader.bytes(KEY_BYTES_READ_MAX) : undefined;
  const operand = target === 'value' ? reader.bytes() : reader.varint();
  return { key, end, target, relation, operand };
}
