export { formatAddress, parseAddress, type ParsedAddress } from './address/address.js';
export { type AcceptOptions, ConnectionSet } from './multiplex/connection-set.js';
export { DialledConnections, type DialOptions } from './multiplex/dialled-connections.js';
export { canonicalOrigin, type CarrierOptions, invalidConfig, multiplexOptions } from './multiplex/carrier-options.js';
export { checkCredentials } from './multiplex/check-credentials.js';
export { Endpoints } from './multiplex/endpoints.js';
export { PageTransport } from './multiplex/page-transport.js';
export { HANDSHAKE_BYTES_MAX } from './multiplex/hello-exchange.js';
export {
  abortError,
  asError,
  limitExceeded,
  malformedBy,
  malformedFrame,
  overloaded,
  OwnAbort,
  shutdown,
} from './multiplex/errors.js';
export type {
  ChannelEvents,
  MessageChannel,
  MessageChannels,
  MessageSocket,
  MessageSocketEvents,
} from './multiplex/message-socket.js';
export type { KeepAlive, MultiplexOptions } from './multiplex/options.js';
export * from './multiplex/pieces.js';
