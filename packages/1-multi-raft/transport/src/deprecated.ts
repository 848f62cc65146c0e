// Names that index.ts keeps only because a release offered them.
export {
  /** @deprecated Internal to Flotilla. */ CLIENT_CERTIFICATE_NAME,
  /** @deprecated Internal to Flotilla. */ defaultTransportLimits,
  /** @deprecated Internal to Flotilla. */ isReservedName,
  /** @deprecated Internal to Flotilla. */ NODE_CERTIFICATE_NAME,
  /** @deprecated Internal to Flotilla. */ nodeCertificateName,
  /** @deprecated Internal to Flotilla. */ transportLimits,
  /** @deprecated Internal to Flotilla. */ transportMetrics,
} from './internal.js';
