// Names that conformance.ts keeps only because a release offered them.
export {
  /** @deprecated Internal to Flotilla. */ differenceOf,
  /** @deprecated Internal to Flotilla. */ type LogWorkload,
  /** @deprecated Internal to Flotilla. */ prefixOf,
  /** @deprecated Internal to Flotilla. */ randomBatches,
  /** @deprecated Internal to Flotilla. */ scriptedBatches,
  /** @deprecated Internal to Flotilla. */ workloadOf,
} from './internal-conformance.js';
