import { ByteReader, ByteWriter } from '@flotilla/bytes';
import { assertNever, decodeError, encodeError, type FlotillaError, ENCODED_ERROR_BYTES_MAX } from '@flotilla/errors';
import { malformedAsFrame } from './command-codec.js';
import type { LeaseListAnswer } from './lease-operation.js';
import { TXN_OPERATIONS_MAX } from './limits.js';
import type {
  CommandAnswer,
  DeleteRangeAnswer,
  KeyValue,
  OperationAnswer,
  PutAnswer,
  RangeAnswer,
  TxnAnswer,
} from './operation.js';

/** Kinds of answer on the wire and in session records. Never renumbered. */
export const AnswerKind = {
  error: 0,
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
} as const;

/** Reused, because copying a small answer is cheaper than allocating a writer for it. */
const scratch = new ByteWriter(1_024);
const SCRATCH_BYTES_MAX = 65_536;

/** Encodes a command's result: kind, revision, then the fields of that kind. */
export function encodeAnswer(answer: CommandAnswer): Uint8Array {
  scratch.reset();
  writeAnswer(scratch, answer);
  return scratch.length > SCRATCH_BYTES_MAX ? scratch.take() : scratch.copy();
}

/** Appends a command's result. */
export function writeAnswer(writer: ByteWriter, { revision, answer }: CommandAnswer): void {
  writer.u8(AnswerKind[answer.kind]);
  writer.varint(revision);
  switch (answer.kind) {
    case 'compact':
      return;
    case 'leaseRevoke':
    case 'leaseExpire':
      return writer.varint(answer.deleted);
    case 'leaseKeepAlive':
      writer.varint(answer.ttlMs.length);
      for (const ttlMs of answer.ttlMs) writer.varint(ttlMs);
      return;
    case 'leaseList':
      return writeLeaseList(writer, answer);
    default:
      return writeOperationAnswer(writer, answer);
  }
}

function writeLeaseList(writer: ByteWriter, { leases, more, keys }: LeaseListAnswer): void {
  writer.boolean(more);
  writer.varint(leases.length);
  for (const { lease, ttlMs, remainingMs, keyCount } of leases) {
    writer.varint(lease);
    writer.varint(ttlMs);
    writer.varint(remainingMs);
    writer.varint(keyCount);
  }
  writer.varint(keys.length);
  for (const key of keys) writer.bytes(key);
}

/** The bytes of a refused command. */
export function encodeErrorAnswer(error: unknown): Uint8Array {
  const encoded = encodeError(error);
  const bytes = new Uint8Array(1 + encoded.length);
  bytes[0] = AnswerKind.error;
  bytes.set(encoded, 1);
  return bytes;
}

/** The error in an answer, if any. */
export function errorOfAnswer(bytes: Uint8Array): FlotillaError | undefined {
  return bytes[0] === AnswerKind.error ? decodeError(bytes.subarray(1, 1 + ENCODED_ERROR_BYTES_MAX)) : undefined;
}

function writeOperationAnswer(writer: ByteWriter, answer: OperationAnswer): void {
  switch (answer.kind) {
    case 'leaseGrant':
      return writer.varint(answer.ttlMs);
    case 'put':
      return writeOptionalKeyValue(writer, answer.prevKv);
    case 'deleteRange':
      writer.varint(answer.deleted);
      return writeKeyValues(writer, answer.prevKvs);
    case 'range':
      writer.boolean(answer.more);
      writer.varint(answer.count);
      return writeKeyValues(writer, answer.kvs);
    case 'txn':
      writer.boolean(answer.succeeded);
      writer.varint(answer.answers.length);
      for (const member of answer.answers) {
        writer.u8(AnswerKind[member.kind]);
        writeOperationAnswer(writer, member);
      }
      return;
    default:
      return assertNever(answer);
  }
}

function writeKeyValues(writer: ByteWriter, kvs: readonly KeyValue[]): void {
  writer.varint(kvs.length);
  for (const kv of kvs) writeKeyValue(writer, kv);
}

function writeOptionalKeyValue(writer: ByteWriter, kv: KeyValue | undefined): void {
  writer.boolean(kv !== undefined);
  if (kv !== undefined) writeKeyValue(writer, kv);
}

/** Appends a pair: key, value, create and mod revision, version, lease. */
export function writeKeyValue(writer: ByteWriter, kv: KeyValue): void {
  writer.bytes(kv.key);
  writer.bytes(kv.value);
  writer.varint(kv.createRevision);
  writer.varint(kv.modRevision);
  writer.varint(kv.version);
  writer.varint(kv.lease);
}

/** Bytes that the smallest pair takes. */
export const KEY_VALUE_BYTES_MIN = 6;

/** Reads a pair; key and value are views of the reader's bytes. */
export function readKeyValue(reader: ByteReader): KeyValue {
  return {
    key: reader.bytes(),
    value: reader.bytes(),
    createRevision: reader.varint(),
    modRevision: reader.varint(),
    version: reader.varint(),
    lease: reader.varint(),
  };
}

/**
 * Decodes a command's result. Keys and values are views of `bytes`.
 *
 * @throws {FlotillaError} the error in the answer, or MalformedFrame
 */
export function decodeAnswer(bytes: Uint8Array): CommandAnswer {
  const error = errorOfAnswer(bytes);
  if (error !== undefined) throw error;
  const reader = new ByteReader(bytes);
  try {
    const kind = reader.u8();
    const revision = reader.varint();
    const answer = readWholeAnswer(reader, kind);
    reader.end();
    return { revision, answer };
  } catch (cause) {
    throw malformedAsFrame(cause, 'answer');
  }
}

function readWholeAnswer(reader: ByteReader, kind: number): CommandAnswer['answer'] {
  switch (kind) {
    case AnswerKind.compact:
      return { kind: 'compact' };
    case AnswerKind.leaseRevoke:
      return { kind: 'leaseRevoke', deleted: reader.varint() };
    case AnswerKind.leaseExpire:
      return { kind: 'leaseExpire', deleted: reader.varint() };
    case AnswerKind.leaseKeepAlive:
      return { kind: 'leaseKeepAlive', ttlMs: readList(reader, 1, () => reader.varint()) };
    case AnswerKind.leaseList:
      return readLeaseList(reader);
    default:
      return readOperationAnswer(reader, kind, TXN_OPERATIONS_MAX);
  }
}

function readLeaseList(reader: ByteReader): LeaseListAnswer {
  const more = reader.boolean();
  const leases = readList(reader, 4, () => ({
    lease: reader.varint(),
    ttlMs: reader.varint(),
    remainingMs: reader.varint(),
    keyCount: reader.varint(),
  }));
  return { kind: 'leaseList', more, leases, keys: readList(reader, 1, () => reader.bytes()) };
}

function readList<T>(reader: ByteReader, itemBytesMin: number, read: () => T): T[] {
  const items: T[] = [];
  for (let left = reader.count(itemBytesMin); left > 0; left--) items.push(read());
  return items;
}

function readOperationAnswer(reader: ByteReader, kind: number, depthLeft: number): OperationAnswer {
  switch (kind) {
    case AnswerKind.leaseGrant:
      return { kind: 'leaseGrant', ttlMs: reader.varint() };
    case AnswerKind.put:
      return readPutAnswer(reader);
    case AnswerKind.deleteRange:
      return readDeleteRangeAnswer(reader);
    case AnswerKind.range:
      return readRangeAnswer(reader);
    case AnswerKind.txn:
      return readTxnAnswer(reader, depthLeft);
    default:
      return reader.fail(`unknown kind of answer ${kind}`);
  }
}

function readPutAnswer(reader: ByteReader): PutAnswer {
  return { kind: 'put', prevKv: reader.boolean() ? readKeyValue(reader) : undefined };
}

function readDeleteRangeAnswer(reader: ByteReader): DeleteRangeAnswer {
  return { kind: 'deleteRange', deleted: reader.varint(), prevKvs: readKeyValues(reader) };
}

function readRangeAnswer(reader: ByteReader): RangeAnswer {
  const more = reader.boolean();
  const count = reader.varint();
  return { kind: 'range', kvs: readKeyValues(reader), count, more };
}

function readTxnAnswer(reader: ByteReader, depthLeft: number): TxnAnswer {
  if (depthLeft === 0) reader.fail('answers nested too deep');
  const succeeded = reader.boolean();
  const answers: OperationAnswer[] = [];
  for (let left = reader.count(2); left > 0; left--) {
    answers.push(readOperationAnswer(reader, reader.u8(), depthLeft - 1));
  }
  return { kind: 'txn', succeeded, answers };
}

function readKeyValues(reader: ByteReader): KeyValue[] {
  return readList(reader, KEY_VALUE_BYTES_MIN, () => readKeyValue(reader));
}
