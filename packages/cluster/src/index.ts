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
} from './manager/config/cluster-config.js';
export {
  type ConfigSetting,
  type ConfigSettingKind,
  type ConfigSettings,
  isSetting,
  type SettingsFor,
} from './host/options/config-setting.js';
export { ClusterNode, type LeaderHint, type MetadataFace } from './manager/cluster-node.js';
export type { ClusterNodeOptions } from './manager/node/node-options.js';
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
} from './manager/events/lifecycle.js';
export type { FullMember, QuotaReport } from './manager/members/full-members.js';
export type { Handover } from './manager/leaders/leadership-handover.js';
export type { AddedMember, Member, Members, PinChange } from './manager/members/members.js';
export { CLUSTER_LEVEL } from './manager/metadata/cluster-level.js';
export type { MetadataProposed } from './manager/metadata/metadata-result.js';
export type { MetadataState } from './manager/metadata/metadata-state.js';
export { MultiRaft, type MultiRaftOptions, type MultiRaftStatus } from './host/multi-raft.js';
export type { ConfChanged, WaitOptions } from './host/group-set/hosted-groups.js';
export type { ClusterEvent, ClusterEventListener, ClusterEventName } from './manager/events/cluster-event.js';
export {
  histogramSamples,
  type MetricFamily,
  type MetricReader,
  type MetricSample,
  MetricsRegistry,
  type MetricType,
  SERIES_MAX,
} from './manager/observability/metrics-registry.js';
export type { GroupLoad } from './host/group/group-status.js';
export { DurationHistogram } from './host/raft-loop/duration-histogram.js';
export type { GroupReport, NodeStatus, PeerReport } from './manager/observability/node-report.js';
export type { ReadinessCheck } from './manager/observability/readiness.js';
export { SERVERS_MAX } from './manager/bootstrap/node-limits.js';
export {
  ClusterRecovery,
  type ClusterRecoveryOptions,
  type RecoverOptions,
} from './manager/recovery/cluster-recovery.js';
export type { ClusterRecoveryReport, ReplicaRecovery } from './manager/recovery/recovery-report.js';
export { restoreCluster, type RestoreClusterOptions } from './manager/recovery/restored-cluster.js';
export type { StoppedNode } from './manager/recovery/stopped-node.js';
export { RaftNode, type RaftNodeOptions, type RaftNodeStatus, type Submitted } from './host/raft-node.js';
export { SessionExpiry, type SessionExpiryOptions } from './host/session/session-expiry.js';
export type { PendingSplit } from './manager/metadata/metadata-state.js';
export { decodeSplitCommand, type SplitCommand } from './host/split/split-command.js';
export type { ElectionGate } from './manager/rebalancer/election-gate.js';
export type { LoadProvider } from './manager/rebalancer/load-provider.js';
export type {
  MigrateOptions,
  MigrationResult,
  ReplicationFactorOptions,
  SplitOptions,
  SplitResult,
} from './manager/admin/manual-moves.js';
export type { RepairOptions, RepairResult } from './manager/admin/repair-commands.js';
export type { MoveDispatcher } from './manager/rebalancer/move-dispatcher.js';
export type { GroupTotals, NodeLoad } from './manager/rebalancer/node-load.js';
export { RebalancerLoop } from './manager/rebalancer/rebalancer-loop.js';
export type { RebalancerLoopOptions, RebalancerMetrics, SweepOptions } from './manager/rebalancer/sweeper.js';
export type { RebalancerParts, ReplaceRebalancerParts } from './manager/rebalancer/rebalancer.js';
export type { PlannedSplit, SplitThresholds } from './manager/rebalancer/split-plan.js';
export type { SweepReport } from './manager/rebalancer/sweep-report.js';
export { decodeSessionResult } from './host/session/session-result.js';
export { SessionStateMachine } from './host/session/session-state-machine.js';
export { DEFAULT_SESSION_LIMITS, type SessionLimits } from './host/session/session-table.js';
export { DEFAULT_SNAPSHOT_OPTIONS, type SnapshotOptions } from './host/snapshot/snapshot-options.js';
export { DEFAULT_SNAPSHOT_POLICY, type SnapshotPolicy } from './host/snapshot/snapshot-policy.js';
export type { ProposeOptions } from './host/standalone/leader-waits.js';
export type { MemberChange } from './host/standalone/member-change.js';
export type { Command, ForkedState, PinnedSnapshot, StateMachine } from './host/state-machine.js';
