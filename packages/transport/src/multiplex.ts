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

export {
  /** @deprecated Internal to Flotilla. */ ABORT_TEXT_BYTES_MAX,
  /** @deprecated Internal to Flotilla. */ abortError,
  /** @deprecated Internal to Flotilla. */ asError,
  /** @deprecated Internal to Flotilla. */ canonicalOrigin,
  /** @deprecated Internal to Flotilla. */ checkCredentials,
  /** @deprecated Internal to Flotilla. */ Endpoints,
  /** @deprecated Internal to Flotilla. */ Failure,
  /** @deprecated Internal to Flotilla. */ FORMAT_VERSION_MAX,
  /** @deprecated Internal to Flotilla. */ FORMAT_VERSION_MIN,
  /** @deprecated Internal to Flotilla. */ HANDSHAKE_BYTES_MAX,
  /** @deprecated Internal to Flotilla. */ HELLO_BYTES_MAX,
  /** @deprecated Internal to Flotilla. */ invalidOption as invalidConfig,
  /** @deprecated Internal to Flotilla. */ LANE_ROOM_BYTES,
  /** @deprecated Internal to Flotilla. */ tooManyBytes as limitExceeded,
  /** @deprecated Internal to Flotilla. */ MAGIC,
  /** @deprecated Internal to Flotilla. */ malformedBy,
  /** @deprecated Internal to Flotilla. */ protocolViolated as malformedFrame,
  /** @deprecated Internal to Flotilla. */ multiplexOptions,
  /** @deprecated Internal to Flotilla. */ tooMany as overloaded,
  /** @deprecated Internal to Flotilla. */ OwnAbort,
  /** @deprecated Internal to Flotilla. */ PageTransport,
  /** @deprecated Internal to Flotilla. */ PART_BYTES_MIN,
  /** @deprecated Internal to Flotilla. */ Piece,
  /** @deprecated Internal to Flotilla. */ PIECE_BYTES_MAX,
  /** @deprecated Internal to Flotilla. */ PIECE_HEADER_BYTES_MAX,
  /** @deprecated Internal to Flotilla. */ PROOF_BYTES_MAX,
  /** @deprecated Internal to Flotilla. */ transportClosed as shutdown,
  /** @deprecated Internal to Flotilla. */ STREAM_HEADER_BYTES_MAX,
  /** @deprecated Internal to Flotilla. */ STREAM_WINDOW_BYTES,
  /** @deprecated Internal to Flotilla. */ STREAMS_MAX,
  /** @deprecated Internal to Flotilla. */ UNSENT_BYTES_MAX,
} from './internal-multiplex.js';
