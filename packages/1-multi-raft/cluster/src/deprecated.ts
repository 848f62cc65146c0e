// Names that index.ts keeps only because a release offered them.
export {
  /** @deprecated Internal to Flotilla. */ checkClusterConfig,
  /** @deprecated Internal to Flotilla. */ GROUPS_MAX,
  /** @deprecated Internal to Flotilla. */ HEARTBEATS_PER_ELECTION_MIN,
} from './control-plane/config/cluster-config.js';
export {
  /** @deprecated Internal to Flotilla. */ LIFECYCLE_PHASES,
  /** @deprecated Internal to Flotilla. */ oneHot,
} from './control-plane/events/lifecycle.js';
export {
  /** @deprecated Internal to Flotilla. */ histogramSamples,
  /** @deprecated Internal to Flotilla. */ SERIES_MAX,
} from './control-plane/observability/metrics-registry.js';
export { /** @deprecated Internal to Flotilla. */ RebalancerLoop } from './control-plane/rebalancer/rebalancer-loop.js';
export {
  /** @deprecated Internal to Flotilla. */ type SplitThresholds,
} from './control-plane/rebalancer/split-plan.js';
export {
  /** @deprecated Internal to Flotilla. */ type RebalancerLoopOptions,
  /** @deprecated Internal to Flotilla. */ type RebalancerMetrics,
} from './control-plane/rebalancer/sweeper.js';
export {
  /** @deprecated Internal to Flotilla. */ ClusterRecovery,
  /** @deprecated Internal to Flotilla. */ type ClusterRecoveryOptions,
  /** @deprecated Internal to Flotilla. */ type RecoverOptions,
} from './control-plane/recovery/cluster-recovery.js';
export {
  /** @deprecated Internal to Flotilla. */ type ClusterRecoveryReport,
  /** @deprecated Internal to Flotilla. */ type ReplicaRecovery,
} from './control-plane/recovery/recovery-report.js';
export {
  /** @deprecated Internal to Flotilla. */ restoreCluster,
  /** @deprecated Internal to Flotilla. */ type RestoreClusterOptions,
} from './control-plane/recovery/restored-cluster.js';
export { /** @deprecated Internal to Flotilla. */ type StoppedNode } from './control-plane/recovery/stopped-node.js';
export {
  /** @deprecated Internal to Flotilla. */ DEFAULT_GROUP_LIMITS,
  /** @deprecated Internal to Flotilla. */ DEFAULT_GROUP_RULES,
  /** @deprecated Internal to Flotilla. */ DEFAULT_GROUP_TIMING,
} from './host/group/group-options.js';
export { /** @deprecated Internal to Flotilla. */ isSetting } from './host/options/config-setting.js';
export { /** @deprecated Internal to Flotilla. */ DEFAULT_SESSION_LIMITS } from './host/session/session-table.js';
export { /** @deprecated Internal to Flotilla. */ DEFAULT_SNAPSHOT_OPTIONS } from './host/snapshot/snapshot-options.js';
export { /** @deprecated Internal to Flotilla. */ DEFAULT_SNAPSHOT_POLICY } from './host/snapshot/snapshot-policy.js';
export {
  /** @deprecated Internal to Flotilla. */ decodeSplitCommand,
  /** @deprecated Internal to Flotilla. */ type SplitCommand,
} from './host/split/split-command.js';
export type {
  /** @deprecated Use `ClusterNode['metadata']`. */ MetadataApi as MetadataFace,
} from './control-plane/node/node-admin.js';
