export {
  type Address,
  canonicalAddress,
  compareAddresses,
  isAdvertisable,
  parseAddress,
  smallestSeed,
  sortedAddresses,
} from './address/address.js';
export {
  decodeNodeInfo,
  decodeRoutingTable,
  decodeTopology,
  encodeNodeInfo,
  encodeRoutingTable,
  encodeTopology,
} from './codec.js';
export {
  type DeparturePlanInput,
  planDeparture,
  planReturn,
  type ReturnPlanInput,
} from './placement/departure-plan.js';
export { type DomainRisk, domainRisks } from './placement/failure-domains.js';
export { hasQuorum, isOnItsWay, isSettled } from './placement/group-progress.js';
export {
  type InitialPlacement,
  initialPlacement,
  type InitialPlacementOptions,
  initialRoutingTable,
} from './placement/initial-placement.js';
export {
  type JoinPlanInput,
  type JoinStep,
  isSteadyVoterCount,
  mayPromote,
  METADATA_VOTERS_MAX,
  planJoin,
  type PromotionInput,
  votersAtRest,
  votersMax,
} from './placement/join-placement.js';
export {
  type LeaderBalanceOptions,
  type LeaderTransfer,
  type LedGroup,
  planLeaderTransfers,
} from './placement/leader-balance.js';
export {
  type MembershipPlanInput,
  type MembershipStep,
  planRemoval,
  planReplacement,
  targetAfterStep,
} from './placement/membership-plan.js';
export { type LoadPiece, type PieceMove, planLoadExchange } from './placement/load-exchange.js';
export { type Footprint, isShortOfMemory, type NodeMemory, type QuotaUse } from './placement/memory-ledger.js';
export { placementObstacles } from './placement/placement-obstacles.js';
export type { PlacementInput } from './placement/placement-rule.js';
export { hasSpareHome, planMigration, planReplicaCount } from './placement/requested-plans.js';
export { type GroupTarget, type ReplicaMove, targetsAfter } from './placement/replica-move.js';
export {
  type MoveReason,
  type PlannedMove,
  planReplicaLoad,
  planReplicaMoves,
  type ReplicaLoadPlanInput,
  type ReplicaPlanInput,
} from './placement/replica-plan.js';
export { type LeaderHint, LeaderHints } from './routing-table/leader-hints.js';
export {
  createRoutingTable,
  EMPTY_ROUTING_TABLE,
  type GroupMembership,
  groupOfVshard,
  type GroupPlacement,
  groupsOfNode,
  METADATA_GROUP,
  type RoutingTable,
  routingTableFault,
  vshardCounts,
  vshardsOfGroup,
  withGroupCreated,
  withGroupMembership,
  withGroupRemoved,
  withVshardMoved,
} from './routing-table/routing-table.js';
export {
  childrenOf,
  leavingHalf,
  lineageOf,
  parentOf,
  type Split,
  withChild,
  withSplitRouted,
} from './split/splits.js';
export { NO_SPLITS, readSplit, SplitHistory, writeSplit } from './split/split-history.js';
export { type Admission, type AdmissionRequest, decideAdmission } from './topology/admission.js';
export {
  type ClusterTopology,
  EMPTY_TOPOLOGY,
  nodeFault,
  type NodeInfo,
  nodeOfIncarnation,
  nodesInState,
  type NodeState,
  TOPOLOGY_LIMITS,
  type WireVersionRange,
  withNode,
  withNodeAddresses,
  withNodeState,
} from './topology/topology.js';
export { uniformVshardMap, VSHARD_COUNT, vshardOfKey } from './vshard/vshard.js';
