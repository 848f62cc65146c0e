export { certificateProof, type CertificateProofOptions } from './proof/certificate-proof.js';
export type { PeerProof, ProofVerifier } from './proof/peer-proof.js';

export {
  /** @deprecated Internal to Flotilla. */ type CertificateProof,
  /** @deprecated Internal to Flotilla. */ decodeProof,
  /** @deprecated Internal to Flotilla. */ encodeProof,
  /** @deprecated Internal to Flotilla. */ NONCE_BYTES,
  /** @deprecated Internal to Flotilla. */ provenBytes,
  /** @deprecated Internal to Flotilla. */ SIGNATURE_BYTES,
} from './internal-proof.js';
