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
} from './cluster-config.js';
export {
  type ConfigSetting,
  type ConfigSettingKind,
  type ConfigSettings,
  isSetting,
  type SettingsFor,
} from './config-setting.js';
export { ClusterNode, type LeaderHint, type MetadataFace } from './cluster-node.js';
export type { ClusterNodeOptions } from './cluster-node-options.js';
export type { Proposed, ProposalSink, ReadSink } from './group/completion-sink.js';
export type { AppliedConfChange, GroupObserver, GroupTraceSink } from './group/group-observer.js';
export {
  DEFAULT_GROUP_LIMITS,
  DEFAULT_GROUP_RULES,
  DEFAULT_GROUP_TIMING,
  type GroupLimits,
  type GroupRules,
  type GroupTiming,
} from './group/group-options.js';
export type { GroupStatus, LeaderChange, PeerProgress, ReachableVoters, RoleName } from './group/group-status.js';
export { LIFECYCLE_PHASES, type LifecyclePhase, type LifecycleState } from './lifecycle/lifecycle-state.js';
export { type LifecycleListener, oneHot } from './lifecycle/lifecycle.js';
export type { FullMember } from './membership/full-members.js';
export type { QuotaReport } from './membership/quota-report.js';
export type { Handover } from './membership/leadership-handover.js';
export type { AddedMember, Member, Members, PinChange } from './membership/members.js';
export { CLUSTER_LEVEL } from './metadata/cluster-level.js';
export type { MetadataProposed } from './metadata/metadata-result.js';
export type { MetadataState } from './metadata/metadata-state.js';
export { MultiRaft, type MultiRaftOptions, type MultiRaftStatus } from './multi-raft.js';
export type { ConfChanged, WaitOptions } from './multi-raft/hosted-groups.js';
export type { ClusterEvent, ClusterEventListener, ClusterEventName } from './observability/cluster-event.js';
export { histogramSamples } from './observability/histogram-samples.js';
export {
  type MetricFamily,
  type MetricReader,
  type MetricSample,
  MetricsRegistry,
  type MetricType,
  SERIES_MAX,
} from './observability/metrics-registry.js';
export type { GroupLoad } from './group/group-load.js';
export { DurationHistogram } from './raft-loop/duration-histogram.js';
export type { GroupReport, NodeStatus, PeerReport, ReadinessCheck } from './observability/node-status.js';
export { SERVERS_MAX } from './bootstrap/node-limits.js';
export { ClusterRecovery, type ClusterRecoveryOptions, type RecoverOptions } from './refounding/cluster-recovery.js';
export type { ClusterRecoveryReport, ReplicaRecovery } from './refounding/recovery-report.js';
export { restoreCluster, type RestoreClusterOptions } from './refounding/restored-cluster.js';
export type { StoppedNode } from './refounding/stopped-node.js';
export { RaftNode, type RaftNodeOptions, type RaftNodeStatus, type Submitted } from './raft-node.js';
export { SessionExpiry, type SessionExpiryOptions } from './session/session-expiry.js';
export type { PendingSplit } from './metadata/metadata-state.js';
export { decodeSplitCommand, type SplitCommand } from './session/split-command.js';
export type { ElectionGate } from './rebalancer/election-gate.js';
export type { LoadProvider } from './rebalancer/load-provider.js';
export type {
  MigrateOptions,
  MigrationResult,
  ReplicationFactorOptions,
  SplitOptions,
  SplitResult,
} from './rebalancer/manual-moves.js';
export type { RepairOptions, RepairResult } from './repair/repair-commands.js';
export type { MoveDispatcher } from './rebalancer/move-dispatcher.js';
export type { GroupTotals, NodeLoad } from './rebalancer/node-load.js';
export {
  RebalancerLoop,
  type RebalancerLoopOptions,
  type RebalancerMetrics,
  type SweepOptions,
} from './rebalancer/rebalancer-loop.js';
export type { RebalancerParts, ReplaceRebalancerParts } from './rebalancer/rebalancer.js';
export type { PlannedSplit, SplitThresholds } from './rebalancer/split-plan.js';
export type { SweepReport } from './rebalancer/sweep-report.js';
export { decodeSessionResult } from './session/session-result.js';
export { SessionStateMachine } from './session/session-state-machine.js';
export { DEFAULT_SESSION_LIMITS, type SessionLimits } from './session/session-table.js';
export { DEFAULT_SNAPSHOT_OPTIONS, type SnapshotOptions } from './snapshot/snapshot-options.js';
export { DEFAULT_SNAPSHOT_POLICY, type SnapshotPolicy } from './snapshot/snapshot-policy.js';
export type { ProposeOptions } from './standalone/leader-waits.js';
export type { MemberChange } from './standalone/member-change.js';
export type { Command, ForkedState, PinnedSnapshot, StateMachine } from './state-machine.js';
