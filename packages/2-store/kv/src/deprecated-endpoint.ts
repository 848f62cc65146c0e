// Names that endpoint.ts keeps only because a release offered them.
export {
  /** @deprecated Internal to Flotilla. */ DEFAULT_ENDPOINT_LIMITS,
  /** @deprecated Internal to Flotilla. */ DEFAULT_HISTORY_POLICY,
  /** @deprecated Internal to Flotilla. */ groupsWithSessions,
  /** @deprecated Internal to Flotilla. */ storeMetrics,
} from './internal-endpoint.js';
