import { type ByteReader, type ByteWriter, decode } from '@flotilla/bytes/internal';
import { malformed } from '@flotilla/errors/internal';
import { encodeWith } from '@flotilla/protocol/internal';
import { decodeFormerHead } from '../migrations/level-3-head.js';
import { damagedInstance } from './damage.js';
import { noStateInTenants, TENANT_HEAD_FORMAT } from './tenant-heads.js';

/**
 * The first key of an instance, which each change rewrites. The state is the result of a sequence of patches: those of
 * its last save, then those of the commands since. A small state has them in the head, and a large one in parts.
 */
export interface Head {
  /** Identifies the state: each change gives it a new number. 0 if the instance does not exist. */
  readonly id: number;
  /** The version of the machine in which the state is stored; 0 if there is no state. */
  readonly version: number;
  /** The time of the last change, in ms since 1970. */
  readonly timeMs: number;
  /** The state's size by `sizeOf`. */
  readonly size: number;
  /** The id of the state at its last save, which is in the keys of the parts; 0 without parts. */
  readonly saveId: number;
  readonly parts: number;
  readonly partBytes: number;
  /** The timers that wait now, and all that the instance has ever set. */
  readonly timers: number;
  readonly timersSet: number;
  readonly inline: Uint8Array;
  /**
   * Whether a part has an `APPEND`. Such a head is stored with version 0, and its true version follows the other
   * fields.
   */
  readonly hasAppends?: boolean | undefined;
  /**
   * The whole head, if it has a former format. The state is then in keys that only the machine's code can read, and
   * the next change saves it whole.
   */
  readonly former?: Uint8Array;
}

export const NO_HEAD: Head = {
  id: 0,
  version: 0,
  timeMs: 0,
  size: 0,
  saveId: 0,
  parts: 0,
  partBytes: 0,
  timers: 0,
  timersSet: 0,
  inline: new Uint8Array(0),
};

const FORMAT = 2;

function write(writer: ByteWriter, head: Head): void {
  writer.u8(FORMAT);
  writer.u64(head.id);
  writer.varint(head.hasAppends ? 0 : head.version);
  writer.varint(head.timeMs);
  writer.varint(head.size);
  writer.varint(head.saveId);
  writer.varint(head.parts);
  writer.varint(head.partBytes);
  writer.varint(head.timers);
  writer.varint(head.timersSet);
  if (head.hasAppends) writer.varint(head.version);
  else writer.raw(head.inline);
}

function read(reader: ByteReader): Head {
  reader.u8();
  const head = {
    id: reader.u64(),
    version: reader.varint(),
    timeMs: reader.varint(),
    size: reader.varint(),
    saveId: reader.varint(),
    parts: reader.varint(),
    partBytes: reader.varint(),
    timers: reader.varint(),
    timersSet: reader.varint(),
    inline: NO_HEAD.inline,
  };
  if (head.version === 0 && head.parts > 0) return { ...head, version: reader.varint(), hasAppends: true };
  head.inline = reader.raw(reader.remaining);
  return head;
}

const NOT_A_HEAD = /* @__PURE__ */ malformed('an instance');

export function encodeHead(head: Head): Uint8Array {
  return encodeWith(write, head);
}

/** @throws {FlotillaError} MalformedFrame if a client has overwritten it */
export function decodeHead(bytes: Uint8Array, modRevision: number): Head {
  if (bytes[0] === FORMAT) return decode({ read }, bytes, NOT_A_HEAD);
  return { ...NO_HEAD, ...decodeFormerHead(bytes, modRevision, NOT_A_HEAD) };
}

/** The head for a call or a reader. @throws {FlotillaError} InvalidArgument if a client has overwritten it */
export function intactHead(bytes: Uint8Array, modRevision: number): Head {
  if (bytes[0] === TENANT_HEAD_FORMAT) throw noStateInTenants();
  try {
    return decodeHead(bytes, modRevision);
  } catch (cause) {
    throw damagedInstance('its first key was overwritten', cause);
  }
}
