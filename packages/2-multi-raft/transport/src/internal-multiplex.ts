// For the other packages of Flotilla only. These names may change in any release.
export { formatAddress, parseAddress } from './address/address.js';
export { invalidOption, KEEP_ALIVE_DEFAULT, multiplexOptions } from './multiplex/carrier-options.js';
export { checkCredentials } from './multiplex/check-credentials.js';
export { BasicDialledConnections } from './multiplex/dialled-connections.js';
export { Endpoints } from './multiplex/endpoints.js';
export {
  abortError,
  asError,
  tooManyBytes,
  malformedBy,
  protocolViolated,
  tooMany,
  OwnAbort,
  transportClosed,
} from './multiplex/errors.js';
export { HANDSHAKE_BYTES_MAX, helloPiece } from './multiplex/hello-exchange.js';
export { canonicalOrigin, LOCAL_ORIGINS, originMatcher } from './multiplex/origins.js';
export { PageTransport } from './multiplex/page-transport.js';
export {
  ABORT_TEXT_BYTES_MAX,
  FORMAT_VERSION_MAX,
  FORMAT_VERSION_MIN,
  HELLO_BYTES_MAX,
  LANE_ROOM_BYTES,
  MAGIC,
  MESSAGE_BYTES_MAX,
  PART_BYTES_MIN,
  PIECE_BYTES_MAX,
  PIECE_HEADER_BYTES_MAX,
  PROOF_BYTES_MAX,
  STREAM_HEADER_BYTES_MAX,
  STREAM_WINDOW_BYTES,
  STREAMS_MAX,
  UNSENT_BYTES_MAX,
} from './multiplex/pieces.js';
