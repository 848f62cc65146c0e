/**
 * The vShard of a key, routing tables, and plans for placement, as pure functions.
 *
 * @module
 */
export { type InitialPlacementOptions, initialRoutingTable } from './placement/initial-placement.js';
export { type JoinPlanInput, type JoinStep, planJoin } from './placement/join-placement.js';
export type { LeaderBalanceOptions, LeaderTransfer, LedGroup } from './placement/leader-balance.js';
export {
  type MembershipPlanInput,
  type MembershipStep,
  planRemoval,
  planReplacement,
} from './placement/membership-plan.js';
export type { ReplicaTrouble } from './placement/group-progress.js';
export type { Footprint, NodeMemory, QuotaUse } from './placement/memory-ledger.js';
export type { PlacementInput } from './placement/placement-rule.js';
export type { ReplicaMove } from './placement/replica-move.js';
export type { MoveReason, PlannedMove, ReplicaPlanInput } from './placement/planned-move.js';
export { type LeaderHint, LeaderHints } from './routing-table/leader-hints.js';
export {
  groupOfVshard,
  type GroupPlacement,
  METADATA_GROUP,
  type RoutingTable,
} from './routing-table/routing-table.js';
export type { KeyspaceMove, KeyspaceRange } from './split/keyspace-moves.js';
export type { Split } from './split/splits.js';
export type { SplitHistory } from './split/split-history.js';
export type { Admission, AdmissionRequest } from './topology/admission.js';
export type { ClusterTopology, NodeInfo, NodeState, WireVersionRange } from './topology/topology.js';
export { VSHARD_COUNT, vshardOfKey } from './vshard/vshard.js';
