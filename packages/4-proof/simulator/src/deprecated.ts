// Names that index.ts keeps only because a release offered them.
export {
  /** @deprecated Internal to Flotilla. */ drawFaults,
  /** @deprecated Internal to Flotilla. */ type DrawFaultsOptions,
  /** @deprecated Internal to Flotilla. */ ElectionCluster,
  /** @deprecated Internal to Flotilla. */ ExactlyOnce,
  /** @deprecated Internal to Flotilla. */ faultOf,
  /** @deprecated Internal to Flotilla. */ graphSummary,
  /** @deprecated Internal to Flotilla. */ graphTable,
  /** @deprecated Internal to Flotilla. */ type HeartbeatCost,
  /** @deprecated Internal to Flotilla. */ InvariantSet,
  /** @deprecated Internal to Flotilla. */ InvariantViolation,
  /** @deprecated Internal to Flotilla. */ kvApplication,
  /** @deprecated Internal to Flotilla. */ kvRevisionOf,
  /** @deprecated Internal to Flotilla. */ kvSubject,
  /** @deprecated Internal to Flotilla. */ measureElections,
  /** @deprecated Internal to Flotilla. */ measureHeartbeats,
  /** @deprecated Internal to Flotilla. */ onlyActions,
  /** @deprecated Internal to Flotilla. */ SimulationTally,
  /** @deprecated Internal to Flotilla. */ THESIS_FIGURES,
  /** @deprecated Internal to Flotilla. */ unrest,
} from './internal.js';
export type {
  /** @deprecated Use `ObservedComputer`. */ ObservedComputer as ObservedMachine,
} from './observation/observed-state.js';
