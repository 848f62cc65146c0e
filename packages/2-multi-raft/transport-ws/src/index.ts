/**
 * The transport over WebSocket: `ws:` and `wss:`.
 *
 * @module
 */
export { webSocketTransport } from './web-socket-transport.js';
export type {
  PlainOffLoopback,
  ResolvedAddress,
  WebSocketTls,
  WebSocketTransport,
  WebSocketTransportOptions,
} from './options.js';
export { certificateIdentity } from './certificate-identity.js';
