// The request that opens a session: extended CONNECT (RFC 8441, RFC 9220) with the protocol webtransport.
import { malformed } from './error-code.js';
import type { Field } from './qpack.js';

/** A client's request to open a session. */
export interface ConnectRequest {
  /** Host and port named by the client (`:authority`). */
  readonly authority: string;
  /** Path with query (`:path`). */
  readonly path: string;
  /** Origin of the requesting page; undefined for programs. */
  readonly origin?: string;
  /** All other fields in order, with lower-case names. */
  readonly fields: readonly Field[];
}

/** The result of reading a request: a session that may be opened, or the status for any other request. */
export type RequestReading =
  | { readonly type: 'session'; readonly request: ConnectRequest }
  | { readonly type: 'refused'; readonly status: number };

const PSEUDO_FIELDS: readonly string[] = [':method', ':scheme', ':authority', ':path', ':protocol'];
/** Fields for HTTP/1.1 connections (RFC 9114, section 4.2). */
const CONNECTION_FIELDS: readonly string[] = [
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
];
const NAME = /^[!#$%&'*+\-.^_`|~0-9a-z]+$/;
const FORBIDDEN_VALUE = /[\0\r\n]|^[ \t]|[ \t]$/;

/**
 * Reads the fields of a request. Throws {@link Http3Error} (stream, H3_MESSAGE_ERROR) for a malformed one (RFC 9114,
 * section 4.1.2). Valid requests that open no session get 404, 405 or 501.
 */
export function readRequest(fields: readonly Field[]): RequestReading {
  const pseudo = new Map<string, string>();
  const others: Field[] = [];
  for (const [name, value] of fields) {
    if (name.startsWith(':')) {
      if (others.length > 0) throw malformed(`${name} comes after other fields`);
      if (!PSEUDO_FIELDS.includes(name)) throw malformed(`${JSON.stringify(name)} is not a request field`);
      if (pseudo.has(name)) throw malformed(`${name} is duplicated`);
      pseudo.set(name, value);
    } else {
      checkField(name, value);
      others.push([name, value]);
    }
    if (FORBIDDEN_VALUE.test(value)) throw malformed(`the value of ${name} has invalid characters`);
  }
  const method = pseudo.get(':method');
  const protocol = pseudo.get(':protocol');
  const path = pseudo.get(':path');
  const authority = pseudo.get(':authority') ?? others.find(([name]) => name === 'host')?.[1];
  if (method === undefined) throw malformed(':method is missing');
  if (method === 'CONNECT' && protocol === undefined) {
    if (pseudo.has(':path') || pseudo.has(':scheme')) throw malformed('a plain CONNECT must not have :path or :scheme');
    if (!pseudo.has(':authority')) throw malformed(':authority is missing');
    return { type: 'refused', status: 405 };
  }
  if (method !== 'CONNECT' && protocol !== undefined) throw malformed(':protocol is only allowed with CONNECT');
  if (!pseudo.has(':scheme') || path === undefined || path === '') throw malformed(':scheme or :path is missing');
  if (authority === undefined || authority === '') throw malformed(':authority is missing');
  if (method !== 'CONNECT') return { type: 'refused', status: method === 'GET' || method === 'HEAD' ? 404 : 405 };
  if (protocol !== 'webtransport') return { type: 'refused', status: 501 };
  if (pseudo.get(':scheme') !== 'https') return { type: 'refused', status: 400 };
  const origins = others.filter(([name]) => name === 'origin');
  if (origins.length > 1) throw malformed('origin is duplicated');
  const origin = origins[0]?.[1];
  return { type: 'session', request: { authority, path, ...(origin === undefined ? {} : { origin }), fields: others } };
}

function checkField(name: string, value: string): void {
  if (!NAME.test(name)) throw malformed(`${JSON.stringify(name)} is not a valid field name`);
  if (CONNECTION_FIELDS.includes(name) || (name === 'te' && value !== 'trailers')) {
    throw malformed(`${name} is a connection field, which HTTP/3 does not allow`);
  }
}
