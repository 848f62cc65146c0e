import { blob, decode, encode, flag, struct, utf8, utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import { decodeError, encodeError, limitExceeded, malformedFrame } from '@flotilla/errors/internal';
import { type AdminRequest, readAdminRequest } from './admin-request.js';
import { tagged } from './answer-codec.js';
import { ANY_VERSION, type Call, decodeBatch, encodeBatch } from './call-batch.js';
import type { ClusterMap } from './cluster-map.js';
import { unreadable } from './command-codec.js';
import { EXPORT_REQUEST, type PartRequest } from './group-export.js';
import { checkIdempotencyKey, decodeKeyedWrite, type KeyedWrite } from './keyed-write.js';
import { KEY_BYTES_MAX, REQUEST_BYTES_MAX } from './limits.js';
import { MAP_SUMMARY, type MapSummary, summaryOfMap } from './map-changes.js';
import * as Code from './message-codes.js';

const ADMIN_REQUEST_BYTES_MAX = 65_536;

/** The longest token, in bytes. HTTP servers and proxies take headers of this size. */
export const TOKEN_BYTES_MAX = 8_000;
const TOKEN = utf8(TOKEN_BYTES_MAX);
const KEYSPACE_REQUEST = struct({ create: flag, name: utf8(KEY_BYTES_MAX) });

const CALL_ONCE = /* @__PURE__ */ struct({
  idempotencyKey: /* @__PURE__ */ utf8(),
  headKey: /* @__PURE__ */ utf8(KEY_BYTES_MAX),
  batch: /* @__PURE__ */ blob(REQUEST_BYTES_MAX),
});

/** The command of a typed machine, with an idempotency key. */
export interface KeyedCall {
  readonly idempotencyKey: string;
  readonly headKey: string;
  readonly call: Call;
  /** The id of the release of the calling member, if a member calls. */
  readonly release?: number | undefined;
}

/** What the name of a keyspace stands for. No id is used twice, so an entry is never right again after a drop. */
export interface KeyspaceEntry {
  readonly id: number;
  /** The revision of its group at which the keyspace was created. */
  readonly revision: number;
}

/** A request on the request lane. */
export type LaneRequest =
  | { readonly kind: 'map'; readonly known?: MapSummary }
  | { readonly kind: 'token'; readonly token: string }
  | { readonly kind: 'verify'; readonly token: string }
  | { readonly kind: 'keyspace'; readonly name: string; readonly create: boolean }
  | ({ readonly kind: 'callOnce' } & KeyedCall)
  | ({ readonly kind: 'writeOnce' } & KeyedWrite)
  | { readonly kind: 'admin'; readonly request: AdminRequest }
  | { readonly kind: 'export'; readonly request: PartRequest };

/** The bytes of a request for the cluster's map. */
export function encodeMapRequest(): Uint8Array {
  return Uint8Array.of(Code.REQUEST_MAP);
}

export function encodeMapChangesRequest(known: ClusterMap): Uint8Array {
  return tagged(Code.REQUEST_MAP_CHANGES, encode(MAP_SUMMARY, summaryOfMap(known)));
}

/** The bytes of a ping. A node that does not know pings answers with an error, which also shows that it is alive. */
export function encodePing(): Uint8Array {
  return Uint8Array.of(Code.REQUEST_PING);
}

/** Whether a request is a ping, whose reply is empty. */
export function isPing(bytes: Uint8Array): boolean {
  return bytes.length === 1 && bytes[0] === Code.REQUEST_PING;
}

/** The bytes of a request that presents a token, or asks for its claims. */
export function encodeTokenRequest(token: string, kind: 'token' | 'verify' = 'token'): Uint8Array {
  return tagged(kind === 'token' ? Code.REQUEST_TOKEN : Code.REQUEST_VERIFY, encode(TOKEN, token));
}

export function encodeKeyspaceRequest(name: string, create: boolean): Uint8Array {
  return tagged(Code.REQUEST_KEYSPACE, encode(KEYSPACE_REQUEST, { create, name }));
}

export function encodeCallOnceRequest({ call, release = ANY_VERSION, ...names }: KeyedCall): Uint8Array {
  return tagged(
    Code.REQUEST_CALL_ONCE,
    encode(CALL_ONCE, { ...names, batch: encodeBatch({ version: release, calls: [call] }) }),
  );
}

/** The bytes of an operator's request. */
export function encodeAdminRequest(request: AdminRequest): Uint8Array {
  return tagged(Code.REQUEST_ADMIN, utf8Encode(JSON.stringify(request)));
}

/** The bytes of a request for a page of a group. */
export function encodeExportRequest(request: PartRequest): Uint8Array {
  const kind = request.withExpiry === true ? Code.REQUEST_EXPORT_WITH_EXPIRY : Code.REQUEST_EXPORT;
  return tagged(kind, encode(EXPORT_REQUEST, request));
}

/** Wraps a request that the server may forward. Only for a server that announced a relay. */
export function encodeRelayRequest(request: Uint8Array): Uint8Array {
  return tagged(Code.REQUEST_RELAY, request);
}

/** The request that `encodeRelayRequest` has wrapped; undefined for any other. */
export function relayedRequestOf(bytes: Uint8Array): Uint8Array | undefined {
  return bytes[0] === Code.REQUEST_RELAY ? bytes.subarray(1) : undefined;
}

/**
 * Decodes a request and checks every field.
 * @throws {FlotillaError} MalformedFrame, LimitExceeded or InvalidArgument
 */
export function decodeLaneRequest(bytes: Uint8Array): LaneRequest {
  if (bytes[0] === Code.REQUEST_MAP && bytes.length === 1) return { kind: 'map' };
  if (bytes[0] === Code.REQUEST_MAP_CHANGES)
    return { kind: 'map', known: decode(MAP_SUMMARY, bytes.subarray(1), unreadable('request for the map')) };
  const withExpiry = bytes[0] === Code.REQUEST_EXPORT_WITH_EXPIRY;
  if (bytes[0] === Code.REQUEST_EXPORT || withExpiry) {
    const request = decode(EXPORT_REQUEST, bytes.subarray(1), unreadable('request for a page of a group'));
    return { kind: 'export', request: { ...request, withExpiry } };
  }
  if (bytes[0] === Code.REQUEST_TOKEN || bytes[0] === Code.REQUEST_VERIFY) {
    const token = decode(TOKEN, bytes.subarray(1), unreadable('token'));
    return { kind: bytes[0] === Code.REQUEST_TOKEN ? 'token' : 'verify', token };
  }
  if (bytes[0] === Code.REQUEST_KEYSPACE) {
    return { kind: 'keyspace', ...decode(KEYSPACE_REQUEST, bytes.subarray(1), unreadable('request for a keyspace')) };
  }
  if (bytes[0] === Code.REQUEST_CALL_ONCE) {
    const { batch, ...names } = decode(CALL_ONCE, bytes.subarray(1), unreadable('call with an idempotency key'));
    checkIdempotencyKey(names.idempotencyKey);
    const { calls, version } = decodeBatch(batch);
    return { kind: 'callOnce', ...names, call: calls[0] as Call, ...(version !== ANY_VERSION && { release: version }) };
  }
  if (bytes[0] === Code.REQUEST_WRITE_ONCE) return { kind: 'writeOnce', ...decodeKeyedWrite(bytes.subarray(1)) };
  if (bytes[0] !== Code.REQUEST_ADMIN) throw malformedFrame(`unknown kind of request ${bytes[0]}`);
  if (bytes.length > ADMIN_REQUEST_BYTES_MAX) {
    const message = `request too large: ${bytes.length} bytes, limit ${ADMIN_REQUEST_BYTES_MAX}`;
    throw limitExceeded('admin request bytes', ADMIN_REQUEST_BYTES_MAX, bytes.length, message);
  }
  return { kind: 'admin', request: readAdminRequest(parse(bytes.subarray(1), 'request')) };
}

/** The reply that carries bytes. */
export function encodeReply(result: Uint8Array): Uint8Array {
  return tagged(Code.REPLY_OK, result);
}

/** The reply that carries a value as JSON. */
export function encodeJsonReply(result: unknown): Uint8Array {
  return tagged(Code.REPLY_OK, utf8Encode(JSON.stringify(result ?? null)));
}

/** The reply that carries an error. */
export function encodeErrorReply(error: unknown): Uint8Array {
  return tagged(Code.REPLY_ERROR, encodeError(error));
}

/** The bytes of a reply. @throws {FlotillaError} the error that it carries, or MalformedFrame */
export function decodeReply(bytes: Uint8Array): Uint8Array {
  if (bytes[0] === Code.REPLY_OK) return bytes.subarray(1);
  if (bytes[0] === Code.REPLY_ERROR) throw decodeError(bytes.subarray(1));
  throw malformedFrame('a reply must begin with 0 or 1');
}

/**
 * The JSON value of a reply; its shape is the operation's.
 * @throws {FlotillaError} the error that it carries, or MalformedFrame
 */
export function decodeJsonReply(bytes: Uint8Array): unknown {
  return parse(decodeReply(bytes), 'reply');
}

function parse(bytes: Uint8Array, what: string): unknown {
  try {
    return JSON.parse(utf8Decode(bytes));
  } catch (cause) {
    throw malformedFrame(`the ${what} is not JSON`, { cause });
  }
}
