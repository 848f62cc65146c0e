/**
 * The client alone, for pages, edge functions and every other runtime with a WebSocket.
 *
 * @module
 */
export * from '@flotilla/client';
export { type ErrorCode, FlotillaError, isFlotillaError } from '@flotilla/errors';
export { certificateProof, type CertificateProofOptions, type PeerProof } from '@flotilla/transport/proof';
export { vshardOfKey } from './vshard-of-key.js';
export { connect, type ConnectOptions } from './connect-from-web.js';
