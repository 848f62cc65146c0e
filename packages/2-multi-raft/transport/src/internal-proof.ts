// For the other packages of Flotilla only. These names may change in any release.
export { NONCE_BYTES } from './proof/peer-proof.js';
export { type CertificateProof, decodeProof, encodeProof, provenBytes, SIGNATURE_BYTES } from './proof/proof-format.js';
