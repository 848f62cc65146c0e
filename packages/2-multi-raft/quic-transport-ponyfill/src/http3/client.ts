import { messageOf, QuicError } from '../errors.js';
import type { NativeSession, NativeStream } from '../native/native-session.js';
import { Http3Connection } from './connection.js';
import { connectionError, H3_REQUEST_CANCELLED, H3_STREAM_CREATION_ERROR, malformed } from './error-code.js';
import { withFramingParameter } from './framing-parameter.js';
import { HTTP3_LIMITS, type Http3Limits } from './limits.js';
import type { Field } from './qpack.js';
import { DataFrames, encodeHeaders, readHeaders } from './request-messages.js';
import {
  ENABLE_CONNECT_PROTOCOL,
  ENABLE_WEBTRANSPORT_DRAFT_02,
  H3_DATAGRAM,
  WEBTRANSPORT_MAX_SESSIONS_DRAFT_07,
} from './settings.js';
import { StreamReader } from './stream-reader.js';
import { WebTransportSession } from './web-transport-session.js';

/** Options for `connectHttp3`. */
export interface ConnectHttp3Options {
  /** Host and port as in the URL. */
  readonly authority: string;
  /** Path and query. */
  readonly path: string;
  /** Sent as Origin. */
  readonly origin?: string;
  /** Whether the server uses this package, so that frames are expected. */
  readonly framed: boolean;
  readonly limits?: Partial<Http3Limits>;
  /** Aborts the attempt. */
  readonly signal?: AbortSignal;
}

/**
 * Opens the only WebTransport session on a QUIC connection with ALPN h3. The connection ends with the session, or when
 * the attempt fails.
 *
 * @throws QuicError `ConnectFailed` (the server does not support WebTransport, or answers with a status other than
 * 2xx), the signal's reason
 */
export async function connectHttp3(native: NativeSession, options: ConnectHttp3Options): Promise<WebTransportSession> {
  const { signal } = options;
  const aborted = (): void => native.close(H3_REQUEST_CANCELLED, 'the attempt was aborted');
  signal?.addEventListener('abort', aborted, { once: true });
  try {
    signal?.throwIfAborted();
    return await open(native, options);
  } catch (error) {
    native.close(H3_REQUEST_CANCELLED, 'no session');
    signal?.throwIfAborted();
    throw error instanceof QuicError && error.code === 'ConnectFailed'
      ? error
      : new QuicError('ConnectFailed', `no WebTransport session: ${messageOf(error)}`, { cause: error });
  } finally {
    signal?.removeEventListener('abort', aborted);
  }
}

async function open(native: NativeSession, options: ConnectHttp3Options): Promise<WebTransportSession> {
  const limits = { ...HTTP3_LIMITS, ...options.limits };
  const connection = new Http3Connection(
    native,
    {
      side: 'client',
      request: () => Promise.reject(connectionError(H3_STREAM_CREATION_ERROR, 'a server sends no requests')),
    },
    limits,
  );
  connection.onSessionEnded(() => connection.close());
  const settings = await connection.peerSettings;
  const webTransport = [ENABLE_WEBTRANSPORT_DRAFT_02, WEBTRANSPORT_MAX_SESSIONS_DRAFT_07];
  if (
    settings.get(ENABLE_CONNECT_PROTOCOL) !== 1 ||
    settings.get(H3_DATAGRAM) !== 1 ||
    !webTransport.some((id) => (settings.get(id) ?? 0) > 0)
  ) {
    throw new QuicError('ConnectFailed', 'the server supports HTTP/3 but not WebTransport');
  }
  const stream = await native.openBidirectional();
  const path = options.framed ? withFramingParameter(options.path) : options.path;
  await stream.write(encodeHeaders(requestFields(options, path)), false);
  const reader = new StreamReader(stream);
  await readAcceptance(stream, reader, limits);
  const session = new WebTransportSession(connection, stream, new DataFrames(reader, limits.fieldSectionBytes));
  connection.addSession(session);
  return session;
}

function requestFields(options: ConnectHttp3Options, path: string): readonly Field[] {
  const origin: readonly Field[] = options.origin === undefined ? [] : [['origin', options.origin]];
  return [
    [':method', 'CONNECT'],
    [':scheme', 'https'],
    [':authority', options.authority],
    [':path', path],
    [':protocol', 'webtransport'],
    ['sec-webtransport-http3-draft02', '1'],
    ...origin,
  ];
}

/** Reads the final response and skips interim ones. */
async function readAcceptance(stream: NativeStream, reader: StreamReader, limits: Http3Limits): Promise<void> {
  for (;;) {
    const fields = await readHeaders(reader, limits.fieldSectionBytes);
    if (fields === undefined) throw new QuicError('ConnectFailed', 'the response has too many fields');
    const status = fields.find(([name]) => name === ':status')?.[1] ?? '';
    if (!/^[1-5]\d\d$/.test(status)) throw malformed('response without a status');
    if (status.startsWith('1')) continue;
    if (status.startsWith('2')) return;
    stream.stop(H3_REQUEST_CANCELLED);
    throw new QuicError('ConnectFailed', `the server refused the session with HTTP status ${status}`);
  }
}
