export { certificateProof, type CertificateProofOptions } from './proof/certificate-proof.js';
export type { PeerProof, ProofVerifier } from './proof/peer-proof.js';
