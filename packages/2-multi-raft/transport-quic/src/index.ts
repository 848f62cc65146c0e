/**
 * The transport over QUIC and WebTransport: `quic:` and `wt:`.
 *
 * @module
 */
export { quicTransport } from './quic-transport.js';
export type { CertificateHashes, QuicTls, QuicTransport, QuicTransportOptions } from './options.js';
