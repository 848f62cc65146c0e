export {
  type CheckedClusterConfig,
  checkClusterConfig,
  type ClusterNodeConfig,
  type CompactionConfig,
  CLUSTER_SETTINGS,
  DEFAULT_CLUSTER_CONFIG,
  GROUPS_MAX,
  HEARTBEATS_PER_ELECTION_MIN,
  type JoinRetryConfig,
} from './control-plane/config/cluster-config.js';
export {
  type ConfigSetting,
  type ConfigSettingKind,
  type ConfigSettings,
  isSetting,
  type SettingsFor,
} from './host/options/config-setting.js';
export { ClusterNode, type LeaderHint, type MetadataFace } from './control-plane/cluster-node.js';
export type { ClusterNodeOptions } from './control-plane/node/node-options.js';
export type { Proposed, ProposalSink, ReadSink } from './host/group/completion-sink.js';
export type { AppliedConfChange, GroupObserver, GroupTraceSink } from './host/group/group-observer.js';
export { DEFAULT_GROUP_LIMITS, type GroupLimits } from './host/group/group-options.js';
export {
  DEFAULT_GROUP_RULES,
  DEFAULT_GROUP_TIMING,
  type GroupRules,
  type GroupTiming,
} from './host/group/group-options.js';
export type { GroupStatus, LeaderChange, PeerProgress, ReachableVoters, RoleName } from './host/group/group-status.js';
export {
  LIFECYCLE_PHASES,
  type LifecycleListener,
  type LifecyclePhase,
  type LifecycleState,
  oneHot,
} from './control-plane/events/lifecycle.js';
export type { FullMember, QuotaReport } from './control-plane/members/full-members.js';
export type { Handover } from './control-plane/leaders/leadership-handover.js';
export type { AddedMember, Member, Members, PinChange } from './control-plane/members/members.js';
export { CLUSTER_LEVEL } from './control-plane/metadata/cluster-level.js';
export type { MetadataProposed } from './control-plane/metadata/metadata-result.js';
export type { MetadataState } from './control-plane/metadata/metadata-state.js';
export { MultiRaft, type MultiRaftOptions, type MultiRaftStatus } from './host/multi-raft.js';
export type { ConfChanged, WaitOptions } from './host/group-set/hosted-groups.js';
export type { ClusterEvent, ClusterEventListener, ClusterEventName } from './control-plane/events/cluster-event.js';
export {
  histogramSamples,
  type MetricFamily,
  type MetricReader,
  type MetricSample,
  MetricsRegistry,
  type MetricType,
  SERIES_MAX,
} from './control-plane/observability/metrics-registry.js';
export type { GroupLoad } from './host/group/group-status.js';
export { DurationHistogram } from './host/raft-loop/duration-histogram.js';
export type { GroupReport, NodeStatus, PeerReport } from './control-plane/observability/node-report.js';
export type { ReadinessCheck } from './control-plane/observability/readiness.js';
export { SERVERS_MAX } from './control-plane/bootstrap/node-limits.js';
export {
  ClusterRecovery,
  type ClusterRecoveryOptions,
  type RecoverOptions,
} from './control-plane/recovery/cluster-recovery.js';
export type { ClusterRecoveryReport, ReplicaRecovery } from './control-plane/recovery/recovery-report.js';
export { restoreCluster, type RestoreClusterOptions } from './control-plane/recovery/restored-cluster.js';
export type { StoppedNode } from './control-plane/recovery/stopped-node.js';
export { RaftNode, type RaftNodeOptions, type RaftNodeStatus, type Submitted } from './host/raft-node.js';
export { SessionExpiry, type SessionExpiryOptions } from './host/session/session-expiry.js';
export type { PendingSplit } from './control-plane/metadata/metadata-state.js';
export { decodeSplitCommand, type SplitCommand } from './host/split/split-command.js';
export type { ElectionGate } from './control-plane/rebalancer/election-gate.js';
export type { LoadProvider } from './control-plane/rebalancer/load-provider.js';
export type {
  MigrateOptions,
  MigrationResult,
  ReplicationFactorOptions,
  SplitOptions,
  SplitResult,
} from './control-plane/admin/manual-moves.js';
export type { RepairOptions, RepairResult } from './control-plane/admin/repair-commands.js';
export type { MoveDispatcher } from './control-plane/rebalancer/move-dispatcher.js';
export type { GroupTotals, NodeLoad } from './control-plane/rebalancer/node-load.js';
export { RebalancerLoop } from './control-plane/rebalancer/rebalancer-loop.js';
export type { RebalancerLoopOptions, RebalancerMetrics, SweepOptions } from './control-plane/rebalancer/sweeper.js';
export type { RebalancerParts, ReplaceRebalancerParts } from './control-plane/rebalancer/rebalancer.js';
export type { PlannedSplit, SplitThresholds } from './control-plane/rebalancer/split-plan.js';
export type { SweepReport } from './control-plane/rebalancer/sweep-report.js';
export { decodeSessionResult } from './host/session/session-result.js';
export { SessionStateMachine } from './host/session/session-state-machine.js';
export { DEFAULT_SESSION_LIMITS, type SessionLimits } from './host/session/session-table.js';
export { DEFAULT_SNAPSHOT_OPTIONS, type SnapshotOptions } from './host/snapshot/snapshot-options.js';
export { DEFAULT_SNAPSHOT_POLICY, type SnapshotPolicy } from './host/snapshot/snapshot-policy.js';
export type { ProposeOptions } from './host/standalone/leader-waits.js';
export type { MemberChange } from './host/standalone/member-change.js';
export type { Command, ForkedState, PinnedSnapshot, StateMachine } from './host/state-machine.js';
