import { ConnectionSet } from '@flotilla/transport/multiplex';
import { BasicDialledConnections, invalidOption } from '@flotilla/transport/internal/multiplex';
import { BrowserTransport } from './browser-transport.js';
import {
  type CheckedOptions,
  checkedOptions,
  type WebSocketTransport,
  type WebSocketTransportOptions,
} from './options.js';

export type {
  PlainOffLoopback,
  ResolvedAddress,
  WebSocketTls,
  WebSocketTransport,
  WebSocketTransportOptions,
} from './options.js';

/**
 * Creates a transport that dials `ws:` and `wss:` with the web's WebSocket, for pages, workers and isolates. It cannot
 * listen, and the browser manages the certificates.
 *
 * Unencrypted `ws:` is allowed if the host is written as `localhost` or a loopback address, since a page cannot resolve
 * names.
 *
 * @throws {FlotillaError} InvalidConfig
 */
export function webSocketTransport(options: WebSocketTransportOptions = {}): WebSocketTransport {
  const checked = pageOptions(options);
  return new BrowserTransport(checked, new ConnectionSet(checked));
}

/** Like `webSocketTransport`, but smaller in a bundle. It is for clients: it has no streams and answers no requests. */
export function webSocketClientTransport(options: WebSocketTransportOptions = {}): WebSocketTransport {
  const checked = pageOptions(options);
  return new BrowserTransport(checked, new BasicDialledConnections({ ...checked, parts: undefined }));
}

function pageOptions(options: WebSocketTransportOptions): CheckedOptions {
  if (options.tls !== undefined || options.authority !== undefined) {
    throw invalidOption(
      options.tls === undefined ? 'authority' : 'tls',
      'must be omitted in pages: the browser manages certificates',
    );
  }
  return checkedOptions(options);
}
