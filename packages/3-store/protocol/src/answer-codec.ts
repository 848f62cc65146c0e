import { ByteReader, type ByteWriter, concat } from '@flotilla/bytes';
import { blob, flag, list, prefixed, struct, u8, union, varint } from '@flotilla/bytes/internal';
import { decodeError, ENCODED_ERROR_BYTES_MAX, encodeError, type FlotillaError } from '@flotilla/errors/internal';
import { encodeWith, malformedAsFrame } from './command-codec.js';
import type { LeaseState } from './lease-operation.js';
import { TXN_OPERATIONS_MAX } from './limits.js';
import { GROUP_OUTCOMES } from './merged-read.js';
import type { CommandAnswer, KeyValue, OperationAnswer, TxnAnswer } from './operation.js';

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
  call: 13,
  query: 14,
  rangeWithTtl: 15,
  number: 16,
  keyspaceCreate: 17,
  keyspaceDrop: 18,
  /** The outcomes of the groups, followed by the answer to a range. */
  mergedRange: 19,
} as const;

const LEASE_STATE = struct<LeaseState>({ lease: varint, ttlMs: varint, remainingMs: varint, keyCount: varint });

/** The answers to the operations that cannot be part of a transaction. */
const GROUP_ANSWER = union('kind of answer', {
  compact: [AnswerKind.compact, {}],
  leaseRevoke: [AnswerKind.leaseRevoke, { deleted: varint }],
  leaseExpire: [AnswerKind.leaseExpire, { deleted: varint }],
  leaseKeepAlive: [AnswerKind.leaseKeepAlive, { ttlMs: list(varint) }],
  leaseList: [AnswerKind.leaseList, { more: flag, leases: list(LEASE_STATE), keys: list(blob()) }],
  call: [AnswerKind.call, { result: blob() }],
  query: [AnswerKind.query, { result: blob() }],
  keyspaceCreate: [AnswerKind.keyspaceCreate, { created: flag }],
  keyspaceDrop: [AnswerKind.keyspaceDrop, { deleted: varint, more: flag }],
});

const MERGED_HEAD = prefixed(u8, AnswerKind.mergedRange, 'not a merged answer', GROUP_OUTCOMES);

/** The time to live of a pair that has no expiry. Others are written as one more than they are. */
const NO_TTL = 0;

/** Encodes a command's result: kind, revision, then the fields of that kind. */
export function encodeAnswer(answer: CommandAnswer): Uint8Array {
  return encodeWith(writeAnswer, answer);
}

/** Appends a command's result. */
export function writeAnswer(writer: ByteWriter, { revision, answer }: CommandAnswer): void {
  if (answer.kind === 'range' && answer.outcomes !== undefined) MERGED_HEAD.write(writer, answer.outcomes);
  writer.u8(kindOf(answer));
  writer.varint(revision);
  writeFields(writer, answer);
}

/** The bytes of a refused command. */
export function encodeErrorAnswer(error: unknown): Uint8Array {
  return tagged(AnswerKind.error, encodeError(error));
}

/** One byte, followed by `body`. */
export function tagged(tag: number, body: Uint8Array): Uint8Array {
  return concat([Uint8Array.of(tag), body]);
}

/** The error in an answer, if any. */
export function errorOfAnswer(bytes: Uint8Array): FlotillaError | undefined {
  return bytes[0] === AnswerKind.error ? decodeError(bytes.subarray(1, 1 + ENCODED_ERROR_BYTES_MAX)) : undefined;
}

function kindOf(answer: CommandAnswer['answer']): number {
  return answer.kind === 'range' && answer.kvs.some(hasTtl) ? AnswerKind.rangeWithTtl : AnswerKind[answer.kind];
}

function hasTtl({ ttlMs }: KeyValue): boolean {
  return ttlMs !== undefined;
}

function writeFields(writer: ByteWriter, answer: CommandAnswer['answer']): void {
  switch (answer.kind) {
    case 'leaseGrant':
      return writer.varint(answer.ttlMs);
    case 'put':
      writer.boolean(answer.prevKv !== undefined);
      if (answer.prevKv !== undefined) writeKeyValue(writer, answer.prevKv);
      return;
    case 'deleteRange':
      writer.varint(answer.deleted);
      return writeKeyValues(writer, answer.prevKvs);
    case 'range':
      writer.boolean(answer.more);
      writer.varint(answer.count);
      writeKeyValues(writer, answer.kvs);
      if (answer.kvs.some(hasTtl))
        for (const { ttlMs } of answer.kvs) writer.varint(ttlMs === undefined ? NO_TTL : ttlMs + 1);
      return;
    case 'number':
      writer.bytes(answer.value);
      return writer.boolean(answer.isBigInt);
    case 'txn':
      writer.boolean(answer.succeeded);
      writer.varint(answer.answers.length);
      for (const member of answer.answers) {
        writer.u8(kindOf(member));
        writeFields(writer, member);
      }
      return;
    default:
      return GROUP_ANSWER.writeFields(writer, answer);
  }
}

function writeKeyValues(writer: ByteWriter, kvs: readonly KeyValue[]): void {
  writer.varint(kvs.length);
  for (const kv of kvs) writeKeyValue(writer, kv);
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
    const outcomes = bytes[0] === AnswerKind.mergedRange ? MERGED_HEAD.read(reader) : undefined;
    const kind = reader.u8();
    const revision = reader.varint();
    const isGroupAnswer =
      kind === AnswerKind.compact ||
      (kind >= AnswerKind.leaseRevoke && kind !== AnswerKind.rangeWithTtl && kind !== AnswerKind.number);
    const answer = isGroupAnswer
      ? GROUP_ANSWER.readFields(reader, kind)
      : readOperationAnswer(reader, kind, TXN_OPERATIONS_MAX);
    reader.end();
    return { revision, answer: outcomes && answer.kind === 'range' ? { ...answer, outcomes } : answer };
  } catch (cause) {
    throw malformedAsFrame(cause, 'answer');
  }
}

function readOperationAnswer(reader: ByteReader, kind: number, depthLeft: number): OperationAnswer {
  switch (kind) {
    case AnswerKind.leaseGrant:
      return { kind: 'leaseGrant', ttlMs: reader.varint() };
    case AnswerKind.put:
      return { kind: 'put', prevKv: reader.boolean() ? readKeyValue(reader) : undefined };
    case AnswerKind.deleteRange:
      return { kind: 'deleteRange', deleted: reader.varint(), prevKvs: readKeyValues(reader) };
    case AnswerKind.range:
      return { kind: 'range', more: reader.boolean(), count: reader.varint(), kvs: readKeyValues(reader) };
    case AnswerKind.rangeWithTtl:
      return { kind: 'range', more: reader.boolean(), count: reader.varint(), kvs: readKeyValuesWithTtl(reader) };
    case AnswerKind.number:
      return { kind: 'number', value: reader.bytes(), isBigInt: reader.boolean() };
    case AnswerKind.txn:
      return readTxnAnswer(reader, depthLeft);
    default:
      return reader.fail(`unknown kind of answer ${kind}`);
  }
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
  const kvs: KeyValue[] = [];
  for (let left = reader.count(KEY_VALUE_BYTES_MIN); left > 0; left--) kvs.push(readKeyValue(reader));
  return kvs;
}

function readKeyValuesWithTtl(reader: ByteReader): KeyValue[] {
  return readKeyValues(reader).map((kv) => {
    const ttl = reader.varint();
    return ttl === NO_TTL ? kv : { ...kv, ttlMs: ttl - 1 };
  });
}
