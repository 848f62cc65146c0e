// Names that proof.ts keeps only because a release offered them.
export {
  /** @deprecated Internal to Flotilla. */ type CertificateProof,
  /** @deprecated Internal to Flotilla. */ decodeProof,
  /** @deprecated Internal to Flotilla. */ encodeProof,
  /** @deprecated Internal to Flotilla. */ NONCE_BYTES,
  /** @deprecated Internal to Flotilla. */ provenBytes,
  /** @deprecated Internal to Flotilla. */ SIGNATURE_BYTES,
} from './internal-proof.js';
