import { ByteReader, ByteWriter, MalformedBytes } from '@flotilla/bytes';
import { type FlotillaError, incompatibleVersion, malformedFrame } from '@flotilla/errors/internal';
import {
  COMMAND_VERSION,
  LEASE_COMMAND_VERSION,
  LEVEL_3_COMMAND_VERSION,
  LEVEL_4_COMMAND_VERSION,
  LEVEL_8_COMMAND_VERSION,
  LEVEL_9_COMMAND_VERSION,
  LEVEL_12_COMMAND_VERSION,
  FULL_QUOTA_TAG,
  GUARD_TAG,
  KEY_TIME_TAG,
  OWNER_TAG,
  TIME_TAG,
} from './command-formats.js';
import { versionOfCommand } from './command-version.js';
import { FULL_QUOTA } from './full-quota.js';
import { isNamedKeyspace, toOneByteString } from './keyspace.js';
import { OWNER_LENGTH_MAX } from './lease-operation.js';
import type { Command } from './operation.js';
import { kindOf, readOperation, writeOperation } from './operation-codec.js';

/** Reused, because copying a small result is cheaper than allocating a writer for it. */
const scratch = new ByteWriter(1_024);
const SCRATCH_BYTES_MAX = 65_536;

/** The bytes that `write` appends for a value. */
export function encodeWith<T>(write: (writer: ByteWriter, value: T) => void, value: T): Uint8Array {
  scratch.reset();
  write(scratch, value);
  return scratch.length > SCRATCH_BYTES_MAX ? scratch.take() : scratch.copy();
}

/** Encodes a command: version, the optional parts that it has, kind, keyspace, then the fields of that kind. */
export function encodeCommand(command: Command): Uint8Array {
  return encodeWith(writeCommand, command);
}

/** Appends the bytes of a command. */
export function writeCommand(writer: ByteWriter, command: Command): void {
  const { time, fullQuota } = command;
  writer.u8(versionOfCommand(command));
  if (fullQuota !== undefined) {
    writer.u8(FULL_QUOTA_TAG);
    FULL_QUOTA.write(writer, fullQuota);
  }
  if (time !== undefined) {
    writer.u8(time.keyTimeMs === undefined ? TIME_TAG : KEY_TIME_TAG);
    writer.varint(time.term);
    writer.varint(time.timeMs);
    if (time.keyTimeMs !== undefined) writer.varint(time.keyTimeMs);
  }
  writeClientParts(writer, command);
}

/** Like `encodeCommand`, for a command without the parts that a leader adds. Pages need not download those. */
export function encodeClientCommand(command: Command): Uint8Array {
  return encodeWith(writeClientCommand, command);
}

function writeClientCommand(writer: ByteWriter, command: Command): void {
  writer.u8(versionOfCommand(command));
  writeClientParts(writer, command);
}

function writeClientParts(writer: ByteWriter, command: Command): void {
  const { operation, splits = 0, guard, owner } = command;
  if (guard !== undefined) {
    writer.u8(GUARD_TAG);
    writer.varint(guard.lease);
    writer.boolean(guard.needsKey);
  }
  if (owner !== undefined) {
    writer.u8(OWNER_TAG);
    writer.latin1(owner);
  }
  writer.u8(kindOf(operation));
  writer.varint(command.keyspace);
  writeOperation(writer, operation);
  if (splits > 0) writer.varint(splits);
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
    const command = readFromQuota(reader, reader.u8(), version);
    reader.end();
    return command;
  } catch (error) {
    throw malformedAsFrame(error, 'command');
  }
}

function readFromQuota(reader: ByteReader, tag: number, version: number): Command {
  if (tag !== FULL_QUOTA_TAG || version < LEVEL_4_COMMAND_VERSION) return readFromTime(reader, tag, version);
  const fullQuota = FULL_QUOTA.read(reader);
  return { fullQuota, ...readFromTime(reader, reader.u8(), version) };
}

function readFromTime(reader: ByteReader, tag: number, version: number): Command {
  if (tag === KEY_TIME_TAG && version >= LEVEL_4_COMMAND_VERSION) {
    const time = { term: reader.varint(), timeMs: reader.varint(), keyTimeMs: reader.varint() };
    return { time, ...readFromGuard(reader, reader.u8(), version) };
  }
  if (tag !== TIME_TAG || version < LEVEL_3_COMMAND_VERSION) return readFromGuard(reader, tag, version);
  const time = { term: reader.varint(), timeMs: reader.varint() };
  return { time, ...readFromGuard(reader, reader.u8(), version) };
}

function readFromGuard(reader: ByteReader, tag: number, version: number): Command {
  if (tag !== GUARD_TAG || version < LEVEL_3_COMMAND_VERSION) return readFromOwner(reader, tag, version);
  const guard = { lease: reader.varint(), needsKey: reader.boolean() };
  return { guard, ...readFromOwner(reader, reader.u8(), version) };
}

function readFromOwner(reader: ByteReader, tag: number, version: number): Command {
  if (tag !== OWNER_TAG || version < LEVEL_3_COMMAND_VERSION) return readFromKind(reader, tag, version);
  const owner = toOneByteString(reader.bytes(OWNER_LENGTH_MAX));
  return { owner, ...readFromKind(reader, reader.u8(), version) };
}

function readFromKind(reader: ByteReader, kind: number, version: number): Command {
  const keyspace = reader.varint();
  // A log may have such a command, and every replay must refuse it alike.
  if (isNamedKeyspace(keyspace) && version < LEVEL_3_COMMAND_VERSION) reader.fail(`unknown keyspace ${keyspace}`);
  const operation = readOperation(reader, kind, version);
  const splits = version >= LEASE_COMMAND_VERSION && reader.remaining > 0 ? reader.varint() : undefined;
  if (splits === 0) reader.fail('a count of 0 splits must be left out');
  return splits === undefined ? { keyspace, operation } : { keyspace, operation, splits };
}

/** The format version of an encoded command; undefined if it is empty. */
export function commandVersion(command: Uint8Array): number | undefined {
  return command[0];
}

/** Whether this software reads commands of a version. */
export function isKnownVersion(version: number): boolean {
  return (
    (version >= COMMAND_VERSION && version <= LEVEL_4_COMMAND_VERSION) ||
    version === LEVEL_8_COMMAND_VERSION ||
    version === LEVEL_9_COMMAND_VERSION ||
    version === LEVEL_12_COMMAND_VERSION
  );
}

/** The error for a command of an unknown version. */
export function unknownCommandVersion(version: number): FlotillaError<'IncompatibleVersion'> {
  const message = `a command has format ${version}, this software reads up to ${LEVEL_12_COMMAND_VERSION}; upgrade this node`;
  return incompatibleVersion(String(LEVEL_12_COMMAND_VERSION), String(version), message);
}

/** Converts the error of a reader whose bytes are not a valid `what`. */
export function unreadable(what: string): (cause: MalformedBytes) => FlotillaError<'MalformedFrame'> {
  return (cause) => malformedFrame(cause.message, { message: `not a ${what}: ${cause.message}`, cause });
}

/** Converts MalformedBytes to MalformedFrame, and returns any other error as it is. */
export function malformedAsFrame(error: unknown, what: string): unknown {
  return error instanceof MalformedBytes ? unreadable(what)(error) : error;
}
