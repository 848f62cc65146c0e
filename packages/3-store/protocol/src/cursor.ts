import { type ByteReader, ByteWriter, concat, crc32c } from '@flotilla/bytes';
import {
  blob,
  decode,
  encode,
  fromBase64Url,
  list,
  optional,
  struct,
  toBase64Url,
  u32,
  varint,
  versioned,
} from '@flotilla/bytes/internal';
import { FlotillaError } from '@flotilla/errors';
import { KEY_BYTES_MAX } from './limits.js';
import { type GroupPosition, readPackedPositions, writePackedPositions } from './packed-positions.js';

const CURSOR_VERSION = 1;
/** The cursor of a watch with packed positions. */
const SHORT_VERSION = 2;

/**
 * The position of a scan or watch, with one revision per group. Users see an opaque string. The cursor of a finished
 * scan starts a watch right after that scan.
 */
export interface Cursor {
  /** CRC32C of the keyspace and range that it belongs to, so that it is refused for another. */
  readonly scope: number;
  /** Ascending by group. */
  readonly positions: readonly GroupPosition[];
  /** The scan resumes after this key, or before it if descending. Undefined for a finished scan or a watch. */
  readonly after: Uint8Array | undefined;
}

const SCOPE = struct({ keyspace: varint, key: blob(), end: optional(blob()) });
const CURSOR = versioned(
  CURSOR_VERSION,
  struct<Cursor>({
    scope: u32,
    positions: list(struct({ group: varint, revision: varint })),
    after: optional(blob(KEY_BYTES_MAX)),
  }),
);

const SHORT_HEAD = versioned(SHORT_VERSION, u32);
const SHORT_CURSOR = {
  read: (reader: ByteReader): Cursor => ({
    scope: SHORT_HEAD.read(reader),
    positions: readPackedPositions(reader),
    after: undefined,
  }),
};

/** The scope of a cursor over [key, end) of a keyspace. */
export function cursorScope(keyspace: number, key: Uint8Array, end: Uint8Array | undefined): number {
  return crc32c(encode(SCOPE, { keyspace, key, end }));
}

/** A cursor as users see it: letters, digits, `-` and `_`. */
export function encodeCursor(cursor: Cursor): string {
  return textOf(encode(CURSOR, cursor));
}

/** The cursor of a watch in a form that is shorter for many groups. */
export function encodeShortCursor({ scope, positions }: Cursor): string {
  const writer = new ByteWriter();
  SHORT_HEAD.write(writer, scope);
  writePackedPositions(writer, positions);
  return textOf(writer.view());
}

function textOf(body: Uint8Array): string {
  return toBase64Url(concat([body, encode(u32, crc32c(body))]));
}

/** Decodes a cursor. @throws {FlotillaError} CursorInvalid if it is malformed or not of a given scope */
export function decodeCursor(text: string, scope: number | undefined): Cursor {
  const bytes = bytesOf(text);
  if (bytes.length < 4) throw invalidCursor('it is too short');
  const body = bytes.subarray(0, bytes.length - 4);
  if (decode(u32, bytes.subarray(-4)) !== crc32c(body)) throw invalidCursor('its checksum does not match');
  const cursor = decode(body[0] === SHORT_VERSION ? SHORT_CURSOR : CURSOR, body, ({ message }) =>
    invalidCursor(message),
  );
  if (cursor.scope !== (scope ?? cursor.scope)) throw invalidCursor('it belongs to another range or keyspace');
  return cursor;
}

function bytesOf(text: string): Uint8Array {
  if (/[^\w-]/.test(text)) throw invalidCursor('invalid character');
  try {
    return fromBase64Url(text);
  } catch {
    throw invalidCursor('invalid length or trailing bits');
  }
}

function invalidCursor(reason: string): FlotillaError<'CursorInvalid'> {
  return new FlotillaError('CursorInvalid', {
    message: `not a cursor of this scan or watch: ${reason}; pass it unchanged, or start without one`,
    details: { reason },
  });
}
