// The bytes of calls and of stored instances. Both are of cluster level 3.
import { type ByteReader, type ByteWriter, decode } from '@flotilla/bytes/internal';
import { malformed } from '@flotilla/errors/internal';
import { encodeWith } from '@flotilla/protocol/internal';

/** The first byte of both. */
export const LEGACY_FORMAT = 1;

/** A command or a query, with its arguments. The leader sets the first three fields of a command. */
export interface LegacyCall {
  /** The version of the machine that runs it, unless the instance has a later one. */
  readonly version: number;
  /** Since 1970. */
  readonly timeMs: number;
  readonly seed: number;
  readonly name: string;
  /** An encoded array. */
  readonly args: Uint8Array;
}

const CALL = {
  write: (writer: ByteWriter, { version, timeMs, seed, name, args }: LegacyCall): void => {
    writer.u8(LEGACY_FORMAT);
    writer.varint(version);
    writer.varint(timeMs);
    writer.varint(seed);
    writer.string(name);
    writer.bytes(args);
  },
  read(reader: ByteReader): LegacyCall {
    readFormat(reader);
    return {
      version: reader.varint(),
      timeMs: reader.varint(),
      seed: reader.varint(),
      name: reader.string(),
      args: reader.bytes(),
    };
  },
};
const NOT_A_CALL = /* @__PURE__ */ malformed('a call');

export function encodeLegacyCall(call: LegacyCall): Uint8Array {
  return encodeWith(CALL.write, call);
}

/** @throws {FlotillaError} MalformedFrame */
export function decodeLegacyCall(bytes: Uint8Array): LegacyCall {
  return decode(CALL, bytes, NOT_A_CALL);
}

export const STATE_BYTES_MAX: number = 16 * 1_048_576;
/** A state up to this size is in the head, and each command saves it. A larger one is in parts. */
export const INLINE_BYTES_MAX = 4_096;
export const PART_BYTES: number = 256 * 1_024;

/** The first key of an instance, which each change rewrites. The state is the saved one, followed by `calls` calls. */
export interface LegacyHead {
  /** The machine's version for the saved state; 0 if none is saved. */
  readonly version: number;
  /** The time of the last change. */
  readonly timeMs: number;
  /** The size of the saved state. */
  readonly bytes: number;
  readonly calls: number;
  /** The size and the CRC32C of what those calls changed. */
  readonly changedBytes: number;
  readonly changesHash: number;
  /** The saved state, if it is small. */
  readonly inline: Uint8Array;
}

const HEAD = {
  write: (writer: ByteWriter, head: LegacyHead): void => {
    writer.u8(LEGACY_FORMAT);
    writer.varint(head.version);
    writer.varint(head.timeMs);
    writer.varint(head.bytes);
    writer.varint(head.calls);
    writer.varint(head.changedBytes);
    writer.u32(head.changesHash);
    writer.raw(head.inline);
  },
  read(reader: ByteReader): LegacyHead {
    readFormat(reader);
    return {
      version: reader.varint(),
      timeMs: reader.varint(),
      bytes: reader.varint(),
      calls: reader.varint(),
      changedBytes: reader.varint(),
      changesHash: reader.u32(),
      inline: reader.raw(reader.remaining),
    };
  },
};
const NOT_A_HEAD = /* @__PURE__ */ malformed('an instance');

export function encodeLegacyHead(head: LegacyHead): Uint8Array {
  return encodeWith(HEAD.write, head);
}

/** @throws {FlotillaError} MalformedFrame if a client has overwritten it */
export function decodeLegacyHead(bytes: Uint8Array): LegacyHead {
  return decode(HEAD, bytes, NOT_A_HEAD);
}

function readFormat(reader: ByteReader): void {
  if (reader.u8() !== LEGACY_FORMAT) reader.fail('unknown format');
}

/** The head of an instance that does not exist. */
export const NO_HEAD: LegacyHead = {
  version: 0,
  timeMs: 0,
  bytes: 0,
  calls: 0,
  changedBytes: 0,
  changesHash: 0,
  inline: new Uint8Array(0),
};

export function partCount(bytes: number): number {
  return bytes <= INLINE_BYTES_MAX ? 0 : Math.ceil(bytes / PART_BYTES);
}

/** What follows the head's key in the key of a part of the saved state. */
export function partSuffix(part: number): string {
  return `/state/${part}`;
}

/** What follows the head's key in the key of a call since the state was saved. */
export function callSuffix(call: number): string {
  return `/call/${call}`;
}
