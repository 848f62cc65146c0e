export { isLoopbackAddress } from './address/address.js';
export { type CertificateClaims, certificateClaims } from './certificate-names.js';
export type { TransportEvent, TransportMetrics } from './observe.js';
export type { PeerProof, ProofVerifier } from './proof/peer-proof.js';
export type * from './transport.js';
