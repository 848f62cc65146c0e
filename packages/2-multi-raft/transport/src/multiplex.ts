export { formatAddress, parseAddress, type ParsedAddress } from './address/address.js';
export { type AcceptOptions, ConnectionSet } from './multiplex/connection-set.js';
export { DialledConnections, type DialOptions } from './multiplex/dialled-connections.js';
export type { CarrierOptions } from './multiplex/carrier-options.js';
export {
  type Carrier,
  type CarrierAddress,
  type CarrierListener,
  carrierTransport,
} from './multiplex/carrier-transport.js';
export type {
  ChannelEvents,
  MessageChannel,
  MessageChannels,
  MessageSocket,
  MessageSocketEvents,
} from './multiplex/message-socket.js';
export type { KeepAlive } from './multiplex/liveness.js';
export type { MultiplexOptions } from './multiplex/options.js';
export { MESSAGE_BYTES_MAX } from './multiplex/pieces.js';
