export type {
  MigrationResult,
  ReplicationFactorOptions,
  SplitOptions,
  SplitResult,
} from './control-plane/admin/manual-moves.js';
export type { RepairOptions, RepairResult } from './control-plane/admin/repair-commands.js';
export { ClusterNode } from './control-plane/cluster-node.js';
export type { LeaderHint } from './control-plane/node/node-view.js';
export {
  type CheckedClusterConfig,
  CLUSTER_SETTINGS,
  type ClusterNodeConfig,
  type CompactionConfig,
  type JoinRetryConfig,
} from './control-plane/config/cluster-config.js';
export type { ClusterEvent, ClusterEventListener, ClusterEventName } from './control-plane/events/cluster-event.js';
export type { LifecycleListener, LifecyclePhase, LifecycleState } from './control-plane/events/lifecycle.js';
export type { Handover } from './control-plane/leaders/leadership-handover.js';
export type { FullMember, QuotaReport } from './control-plane/members/full-members.js';
export type { AddedMember, CordonOptions, Member, Members, PinChange } from './control-plane/members/members.js';
export type { StoppedReplica } from './host/healing/replica-healing.js';
export type { CordonReason } from './control-plane/metadata/metadata-state.js';
export { CLUSTER_LEVEL } from './control-plane/metadata/cluster-level.js';
export type { MetadataProposed } from './control-plane/metadata/metadata-result.js';
export type { MetadataState, PendingSplit } from './control-plane/metadata/metadata-state.js';
export type { ClusterNodeOptions } from './control-plane/node/node-options.js';
export {
  type MetricFamily,
  type MetricReader,
  type MetricSample,
  MetricsRegistry,
  type MetricType,
} from './control-plane/observability/metrics-registry.js';
export type { GroupReport, NodeStatus, PeerReport } from './control-plane/observability/node-report.js';
export type { Readiness, ReadinessCheck } from './control-plane/observability/readiness.js';
export type { CopyError, GroupTotals, NodeLoad } from './control-plane/rebalancer/node-load.js';
export type {
  ElectionGate,
  LoadProvider,
  MoveDispatcher,
  RebalancerParts,
  ReplaceRebalancerParts,
} from './control-plane/rebalancer/rebalancer-parts.js';
export type { PlannedSplit } from './control-plane/rebalancer/split-plan.js';
export type { SweepReport } from './control-plane/rebalancer/sweep-report.js';
export type { SweepOptions } from './control-plane/rebalancer/sweeper.js';
export type { ConfChanged, WaitOptions } from './host/group-set/hosted-groups.js';
export type { ProposalSink, Proposed, ReadSink } from './host/group/completion-sink.js';
export type { AppliedConfChange, GroupObserver, GroupTraceSink } from './host/group/group-observer.js';
export type { GroupLimits, GroupRules, GroupTiming } from './host/group/group-options.js';
export type {
  GroupLoad,
  GroupStatus,
  LeaderChange,
  PeerProgress,
  ReachableVoters,
  RoleName,
} from './host/group/group-status.js';
export { MultiRaft, type MultiRaftOptions, type MultiRaftStatus } from './standalone/multi-raft.js';
export type { ConfigSetting, ConfigSettingKind, ConfigSettings, SettingsFor } from './host/options/config-setting.js';
export { DurationHistogram } from './host/raft-loop/duration-histogram.js';
export { RaftNode, type RaftNodeOptions, type RaftNodeStatus, type Submitted } from './standalone/raft-node.js';
export type { CommandCallOptions } from './host/session/keyed-command.js';
export type { CallOptions } from './host/session/retries.js';
export type { SessionExpiryOptions } from './host/session/session-expiry.js';
export { decodeSessionResult } from './host/session/session-result.js';
export { SessionStateMachine } from './control-plane/split/session-state-machine.js';
export type { SessionLimits } from './host/session/session-table.js';
export type { SnapshotOptions } from './host/snapshot/snapshot-options.js';
export type { SnapshotPolicy } from './host/snapshot/snapshot-policy.js';
export type { GroupMember } from './standalone/group-members.js';
export type { ProposeOptions } from './standalone/leader-waits.js';
export type { MemberChange } from './standalone/member-change.js';
export type {
  AnsweredEntry,
  Command,
  ForkedState,
  PinnedSnapshot,
  QueryEntry,
  QueryRange,
  RunningQuery,
  StateMachine,
} from './host/state-machine.js';
