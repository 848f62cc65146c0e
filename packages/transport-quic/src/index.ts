export { quicTransport } from './quic-transport.js';
export type { CertificateHashes, QuicTls, QuicTransport, QuicTransportOptions } from './options.js';
