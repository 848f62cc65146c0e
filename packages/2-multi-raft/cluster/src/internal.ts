// For the other packages of Flotilla only. These names may change in any release.
export { SERVERS_MAX } from './control-plane/bootstrap/node-limits.js';
export { markSharedDisk } from './control-plane/bootstrap/shared-disk.js';
export { JOIN_OPTION } from './standalone/raft-node.js';
export { FOUNDING_OPTIONS } from './control-plane/config/cluster-config.js';
export {
  checkClusterConfig,
  DEFAULT_CLUSTER_CONFIG,
  GROUPS_MAX,
  HEARTBEATS_PER_ELECTION_MIN,
} from './control-plane/config/cluster-config.js';
export { WALL_CLOCK } from './control-plane/control/wall-clock-request.js';
export { damageEvent } from './control-plane/events/damage-event.js';
export { LIFECYCLE_PHASES, oneHot } from './control-plane/events/lifecycle.js';
export { histogramSamples, SERIES_MAX } from './control-plane/observability/metrics-registry.js';
export { RebalancerLoop } from './control-plane/rebalancer/rebalancer-loop.js';
export type { SplitThresholds } from './control-plane/rebalancer/split-plan.js';
export type { RebalancerLoopOptions, RebalancerMetrics } from './control-plane/rebalancer/sweeper.js';
export {
  ClusterRecovery,
  type ClusterRecoveryOptions,
  type RecoverOptions,
} from './control-plane/recovery/cluster-recovery.js';
export { checkMajorityIsGone } from './control-plane/recovery/former-members.js';
export type { ClusterRecoveryReport, ReplicaRecovery } from './control-plane/recovery/recovery-report.js';
export { restoreCluster, type RestoreClusterOptions } from './control-plane/recovery/restored-cluster.js';
export type { StoppedNode } from './control-plane/recovery/stopped-node.js';
export type { UncopiedSink } from './host/group/completion-sink.js';
export { DEFAULT_GROUP_LIMITS, DEFAULT_GROUP_RULES, DEFAULT_GROUP_TIMING } from './host/group/group-options.js';
export { groupStopped, nodeIdCollision } from './host/errors.js';
export { checkStateMachine, checkWait, TIMED } from './host/options/argument-checks.js';
export { knownOptions } from './host/options/option-checks.js';
export { ONLY_GROUP } from './standalone/members.js';
export {
  missingMajority,
  newestMember,
  readStoppedMember,
  replayMember,
  type StoppedMember,
} from './standalone/stopped-member.js';
export { isSetting } from './host/options/config-setting.js';
export { DEFAULT_SESSION_LIMITS } from './host/session/session-table.js';
export type { WriteBudget } from './host/group/write-budget.js';
export { DEFAULT_SNAPSHOT_OPTIONS } from './host/snapshot/snapshot-options.js';
export { DEFAULT_SNAPSHOT_POLICY } from './host/snapshot/snapshot-policy.js';
export { decodeSplitCommand, type SplitCommand } from './host/split/split-command.js';
export { innerOf, isThenable } from './host/group/machine-turns.js';
export {
  applyAtOnce,
  applyChecked,
  type DiskMachine,
  dropChecked,
  isOnDisk,
  pinChecked,
  queryChecked,
  refusalOf,
  restoreChecked,
} from './host/group/machine-checks.js';
export type { Peers } from './control-plane/control/peers.js';
export {
  accessOf,
  watchAccess,
  changeAccess,
  failNode,
  isolateKeyspace,
  peersOf,
  hasDatabases,
  recordBackup,
  recordDatabases,
  replicaHoldersOf,
  reportEvent,
  retriesOf,
  serveAllGroups,
  spiffeIdsOf,
  stopReplica,
  whenVoting,
} from './control-plane/member-access.js';
export { RequestId, type RequestKind } from './host/peers/peer-requests.js';
export {
  ACCESS_STATE,
  type AccessState,
  EMPTY_ACCESS,
  isEmptyAccess,
  withTokensRevoked,
} from './control-plane/metadata/access-state.js';
export type { RunCall } from './control-plane/node/all-groups.js';
export type { MetadataApi } from './control-plane/node/node-admin.js';
export type { TokenKey } from './control-plane/metadata/access-state.js';
export type { GroupRepair } from './control-plane/metadata/metadata-state.js';
export type { RepairedGroup } from './control-plane/repair/repair-plan.js';
export type { Session, SessionTable } from './host/session/session-table.js';
export type { SessionGenerations } from './host/session/session-generations.js';
export type { HeldFork } from './host/split/group-splits.js';
export { decodeNextGeneration } from './host/session/session-generations.js';
export { throughVoters } from './control-plane/control/through-leader.js';
export { type MemberServices, type ProposalPause, servicesOf } from './control-plane/member-services.js';
export { type ReplicaPosition, ReservedReplica } from './control-plane/reserved-replica.js';
export { regainLeadership } from './control-plane/regain-leadership.js';
export { ChunkReader } from './host/async/chunk-reader.js';
export { encodeJointEnvelope } from './host/session/joint-envelope.js';
export { decodeSessionResult, okResult } from './host/session/session-result.js';
export type { PartialSnapshots, RunningAhead } from './host/running-ahead.js';
export { resultKnownTo, SessionLayer } from './host/session/session-layer.js';
export { withoutSessions } from './host/session/keyed-session-layer.js';
export type { Erasable, ErasureTarget, MissedReplica } from './host/erasable.js';
export type { RecoveryFolders } from './control-plane/recovery/state-on-disk.js';
export { decodeResultErasure, encodeResultErasure } from './host/session/result-erasure.js';
export { Semaphore } from './host/async/task-queues.js';
export { gateRefusal } from './control-plane/metadata/serving-gate.js';
export type { ProgramNeeds } from './control-plane/node/program-needs.js';
export { DiskSplits } from './control-plane/split/disk-splits.js';
export { type ChildCopy, type CopyTarget, type DiskForks, diskForksOf } from './control-plane/split/disk-forks.js';
export type { Deletion } from './control-plane/split/disk-forks.js';
export { copyAtOnce } from './control-plane/split/whole-copy.js';
export { SessionExpiry } from './host/session/session-expiry.js';
// The public names too, so that a file needs only one import of this package.
export * from './index.js';
export type { SavedAccess } from './control-plane/recovery/recovered-access.js';
