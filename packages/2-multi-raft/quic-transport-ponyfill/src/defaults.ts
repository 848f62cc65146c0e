import { invalidArgument } from './errors.js';
import type { SessionLimits } from './options.js';
import type { GrantedLimits } from './session/framed-streams.js';
import type { WindowBounds } from './session/receive-window.js';

/** The default application protocol for raw QUIC. */
export const DEFAULT_ALPN = 'quic-transport/1';

/** Limits with all defaults filled in. */
export interface WholeLimits {
  readonly connectTimeoutMs: number;
  readonly idleTimeoutMs: number;
  readonly keepAliveMs: number;
  readonly incomingDatagrams: number;
  readonly granted: GrantedLimits;
}

/** Fills in the defaults. @throws QuicError `InvalidArgument` */
export function wholeLimits(limits: SessionLimits): WholeLimits {
  const idleTimeoutMs = inRange('idleTimeoutMs', limits.idleTimeoutMs ?? 10_000, 1, 24 * 3_600_000);
  const keepAliveMs = limits.keepAliveMs ?? Math.max(1, Math.floor(idleTimeoutMs / 3));
  return {
    connectTimeoutMs: inRange('connectTimeoutMs', limits.connectTimeoutMs ?? 3_000, 1, 3_600_000),
    idleTimeoutMs,
    keepAliveMs: inRange('keepAliveMs', keepAliveMs, 1, idleTimeoutMs),
    incomingDatagrams: inRange('incomingDatagrams', limits.incomingDatagrams ?? 256, 1, 1_000_000),
    granted: grantedLimits(limits),
  };
}

/**
 * Maximum size of unread data on a stream that has not been read yet, in bytes. A quarter of the session's window is
 * divided equally among such streams.
 */
const FIRST_BYTES_MAX = 16_384;
/** The minimum of the same. */
const FIRST_BYTES_MIN = 1_024;
const FIRST_BYTES_SHARE = 4;
const SESSION_WINDOW_BYTES = 33_554_432;
const STREAMS_MAX = 100_000;

function grantedLimits(limits: SessionLimits): GrantedLimits {
  const maxBidirectional = inRange(
    'maxIncomingBidirectionalStreams',
    limits.maxIncomingBidirectionalStreams ?? 256,
    0,
    STREAMS_MAX,
  );
  const maxUnidirectional = inRange(
    'maxIncomingUnidirectionalStreams',
    limits.maxIncomingUnidirectionalStreams ?? 256,
    0,
    STREAMS_MAX,
  );
  const streamBytes = inRange('streamWindowBytes', limits.streamWindowBytes ?? 1_048_576, 1, 1_073_741_824);
  const windows = windowBounds(streamBytes, limits.sessionWindowBytes, maxBidirectional + maxUnidirectional);
  return { maxBidirectional, maxUnidirectional, windows };
}

/**
 * A quarter of the session's window is reserved for the first bytes of all streams that the peer may open. The rest is
 * shared by the streams that are being read.
 */
function windowBounds(streamBytes: number, sessionBytes: number | undefined, streams: number): WindowBounds {
  const leastBytes = FIRST_BYTES_SHARE * streams * Math.min(FIRST_BYTES_MIN, streamBytes);
  const wholeBytes = sessionBytes ?? Math.max(SESSION_WINDOW_BYTES, leastBytes);
  inRange('sessionWindowBytes', wholeBytes, 1, Number.MAX_SAFE_INTEGER);
  if (wholeBytes < leastBytes) {
    throw invalidArgument(`sessionWindowBytes must be ≥ ${leastBytes} for ${streams} streams, got ${wholeBytes}`);
  }
  const part = streams === 0 ? FIRST_BYTES_MAX : Math.floor(wholeBytes / FIRST_BYTES_SHARE / streams);
  const firstBytes = Math.min(streamBytes, FIRST_BYTES_MAX, part);
  return { firstBytes, streamBytes, sharedBytes: wholeBytes - firstBytes * streams };
}

/**
 * The number of streams that QUIC should allow the peer, including the control stream. More than this package allows: a
 * stream that has ended here but not yet in QUIC must not block another.
 */
export function stackStreams(granted: GrantedLimits): {
  readonly bidirectional: number;
  readonly unidirectional: number;
} {
  return { bidirectional: granted.maxBidirectional * 2 + 16, unidirectional: granted.maxUnidirectional * 2 + 16 };
}

/** Checks that an ALPN has 1 to 255 bytes (RFC 7301 section 3.1). @throws QuicError `InvalidArgument` */
export function checkedAlpn(alpn: string): string {
  const { length } = new TextEncoder().encode(alpn);
  if (length === 0 || length > 255 || alpn === 'h3') {
    throw invalidArgument(
      `alpn must have 1 to 255 bytes and must not be h3 (use mode webtransport), got ${JSON.stringify(alpn)}`,
    );
  }
  return alpn;
}

function inRange(name: string, value: number, min: number, max: number): number {
  if (!Number.isInteger(value) || value < min || value > max) {
    throw invalidArgument(`${name} must be from ${min} to ${max}, got ${value}`);
  }
  return value;
}

/**
 * Refuses a `tls.ca` that an unset variable has left undefined or empty. It follows `checkNoneUnset` of Flotilla, on
 * which this package does not depend.
 */
export function checkAuthorityIsSet(tls: { readonly ca?: string }, withoutIt: string): void {
  if (!('ca' in tls) || (tls.ca ?? '') !== '') return;
  const value = tls.ca === '' ? 'empty' : String(tls.ca);
  throw invalidArgument(
    `tls.ca is ${value}, as from a variable that is not set. Give it a value, or leave it out to ${withoutIt}`,
  );
}
