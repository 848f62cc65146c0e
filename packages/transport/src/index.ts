export { isLoopbackAddress } from './address/address.js';
export { type CertificateClaims, certificateClaims } from './certificate-names.js';
export type { TransportEvent, TransportMetrics } from './observe.js';
export type { PeerProof, ProofVerifier } from './proof/peer-proof.js';
export type * from './transport.js';

export {
  /** @deprecated Internal to Flotilla. */ CLIENT_CERTIFICATE_NAME,
  /** @deprecated Internal to Flotilla. */ defaultTransportLimits,
  /** @deprecated Internal to Flotilla. */ isReservedName,
  /** @deprecated Internal to Flotilla. */ NODE_CERTIFICATE_NAME,
  /** @deprecated Internal to Flotilla. */ nodeCertificateName,
  /** @deprecated Internal to Flotilla. */ transportLimits,
  /** @deprecated Internal to Flotilla. */ transportMetrics,
} from './internal.js';
