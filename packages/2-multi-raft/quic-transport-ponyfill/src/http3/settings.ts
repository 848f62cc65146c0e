// The SETTINGS of HTTP/3 (RFC 9114, section 7.2.4), including those for extended CONNECT, datagrams and WebTransport.
import type { Http3Error } from './error-code.js';
import { connectionError, H3_FRAME_ERROR, H3_SETTINGS_ERROR } from './error-code.js';
import { concatBytes, encodeVarint, readVarint, varintLength } from './varint.js';

export const QPACK_MAX_TABLE_CAPACITY = 0x01;
export const MAX_FIELD_SECTION_SIZE = 0x06;
export const QPACK_BLOCKED_STREAMS = 0x07;
/** RFC 9220, section 3. */
export const ENABLE_CONNECT_PROTOCOL = 0x08;
/** RFC 9297, section 2.1.1. */
export const H3_DATAGRAM = 0x33;
/** Enables WebTransport in drafts 02 to 06. */
export const ENABLE_WEBTRANSPORT_DRAFT_02 = 0x2b60_3742;
/** Number of sessions per connection, in drafts 07 to 12. */
export const WEBTRANSPORT_MAX_SESSIONS_DRAFT_07 = 0xc671_706a;

/** Settings of HTTP/2 that are not allowed (RFC 9114, section 7.2.4.1). */
const RESERVED: readonly number[] = [0x00, 0x02, 0x03, 0x04, 0x05];
const BOOLEAN: readonly number[] = [ENABLE_CONNECT_PROTOCOL, H3_DATAGRAM];

/** Encodes the payload of a SETTINGS frame. */
export function encodeSettings(settings: ReadonlyMap<number, number>): Uint8Array {
  return concatBytes(...[...settings].flatMap(([id, value]) => [encodeVarint(id), encodeVarint(value)]));
}

/** Decodes the payload of a SETTINGS frame. Throws {@link Http3Error} (connection) if it is invalid. */
export function decodeSettings(payload: Uint8Array): ReadonlyMap<number, number> {
  const settings = new Map<number, number>();
  let offset = 0;
  const next = (): number => {
    const end = offset + varintLength(payload[offset] ?? 0);
    if (end > payload.length) throw connectionError(H3_FRAME_ERROR, 'truncated SETTINGS frame');
    const value = readVarint(payload, offset);
    offset = end;
    return value;
  };
  while (offset < payload.length) {
    const id = next();
    const value = next();
    if (RESERVED.includes(id)) throw wrong(`setting ${id} belongs to HTTP/2`);
    if (settings.has(id)) throw wrong(`setting ${id} is duplicated`);
    if (BOOLEAN.includes(id) && value > 1) throw wrong(`setting ${id} must be 0 or 1, got ${value}`);
    settings.set(id, value);
  }
  return settings;
}

function wrong(message: string): Http3Error {
  return connectionError(H3_SETTINGS_ERROR, message);
}
