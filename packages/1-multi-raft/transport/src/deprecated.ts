// Names that index.ts keeps only because a release offered them.
export {
  /** @deprecated Internal to Flotilla. */ CLIENT_CERTIFICATE_NAME,
  /** @deprecated Internal to Flotilla. */ isReservedName,
  /** @deprecated Internal to Flotilla. */ NODE_CERTIFICATE_NAME,
  /** @deprecated Internal to Flotilla. */ nodeCertificateName,
} from './certificate-names.js';
export {
  /** @deprecated Internal to Flotilla. */ defaultTransportLimits,
  /** @deprecated Internal to Flotilla. */ transportLimits,
} from './limits.js';
export { /** @deprecated Internal to Flotilla. */ transportMetrics } from './observe.js';
