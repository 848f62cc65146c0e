/**
 * The vShard of a key, routing tables, and plans for placement, as pure functions.
 *
 * @module
 */
export { type InitialPlacementOptions, initialRoutingTable } from './placement/initial-placement.js';
export { type JoinPlanInput, type JoinStep, planJoin } from './placement/join-placement.js';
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
} from './placement/membership-plan.js';
export type { Footprint, NodeMemory, QuotaUse } from './placement/memory-ledger.js';
export { placementObstacles } from './placement/placement-obstacles.js';
export type { PlacementInput } from './placement/placement-rule.js';
export type { ReplicaMove } from './placement/replica-move.js';
export {
  type MoveReason,
  type PlannedMove,
  planReplicaMoves,
  type ReplicaPlanInput,
} from './placement/replica-plan.js';
export { type LeaderHint, LeaderHints } from './routing-table/leader-hints.js';
export {
  groupOfVshard,
  type GroupPlacement,
  METADATA_GROUP,
  type RoutingTable,
} from './routing-table/routing-table.js';
export type { Split } from './split/splits.js';
export { SplitHistory } from './split/split-history.js';
export { type Admission, type AdmissionRequest, decideAdmission } from './topology/admission.js';
export type { ClusterTopology, NodeInfo, NodeState, WireVersionRange } from './topology/topology.js';
export { VSHARD_COUNT, vshardOfKey } from './vshard/vshard.js';

export {
  /** @deprecated Internal to Flotilla. */ type Address,
  /** @deprecated Internal to Flotilla. */ canonicalAddress,
  /** @deprecated Internal to Flotilla. */ childrenOf,
  /** @deprecated Internal to Flotilla. */ compareAddresses,
  /** @deprecated Internal to Flotilla. */ createRoutingTable,
  /** @deprecated Internal to Flotilla. */ decodeNodeInfo,
  /** @deprecated Internal to Flotilla. */ decodeRoutingTable,
  /** @deprecated Internal to Flotilla. */ decodeTopology,
  /** @deprecated Internal to Flotilla. */ type DeparturePlanInput,
  /** @deprecated Internal to Flotilla. */ EMPTY_ROUTING_TABLE,
  /** @deprecated Internal to Flotilla. */ EMPTY_TOPOLOGY,
  /** @deprecated Internal to Flotilla. */ encodeNodeInfo,
  /** @deprecated Internal to Flotilla. */ encodeRoutingTable,
  /** @deprecated Internal to Flotilla. */ encodeTopology,
  /** @deprecated Internal to Flotilla. */ type GroupMembership,
  /** @deprecated Internal to Flotilla. */ groupsOfNode,
  /** @deprecated Internal to Flotilla. */ type GroupTarget,
  /** @deprecated Internal to Flotilla. */ hasQuorum,
  /** @deprecated Internal to Flotilla. */ type InitialPlacement,
  /** @deprecated Internal to Flotilla. */ initialPlacement,
  /** @deprecated Internal to Flotilla. */ isAdvertisable,
  /** @deprecated Internal to Flotilla. */ isOnItsWay,
  /** @deprecated Internal to Flotilla. */ isSettled,
  /** @deprecated Internal to Flotilla. */ isSteadyVoterCount,
  /** @deprecated Internal to Flotilla. */ leavingHalf,
  /** @deprecated Internal to Flotilla. */ lineageOf,
  /** @deprecated Internal to Flotilla. */ type LoadPiece,
  /** @deprecated Internal to Flotilla. */ mayPromote,
  /** @deprecated Internal to Flotilla. */ METADATA_VOTERS_MAX,
  /** @deprecated Internal to Flotilla. */ NO_SPLITS,
  /** @deprecated Internal to Flotilla. */ nodeFault,
  /** @deprecated Internal to Flotilla. */ nodeOfIncarnation,
  /** @deprecated Internal to Flotilla. */ nodesInState,
  /** @deprecated Internal to Flotilla. */ parentOf,
  /** @deprecated Internal to Flotilla. */ parseAddress,
  /** @deprecated Internal to Flotilla. */ type PieceMove,
  /** @deprecated Internal to Flotilla. */ planDeparture,
  /** @deprecated Internal to Flotilla. */ planLoadExchange,
  /** @deprecated Internal to Flotilla. */ planReplicaLoad,
  /** @deprecated Internal to Flotilla. */ planReturn,
  /** @deprecated Internal to Flotilla. */ type PromotionInput,
  /** @deprecated Internal to Flotilla. */ readSplit,
  /** @deprecated Internal to Flotilla. */ type ReplicaLoadPlanInput,
  /** @deprecated Internal to Flotilla. */ type ReturnPlanInput,
  /** @deprecated Internal to Flotilla. */ routingTableFault,
  /** @deprecated Internal to Flotilla. */ smallestSeed,
  /** @deprecated Internal to Flotilla. */ sortedAddresses,
  /** @deprecated Internal to Flotilla. */ targetAfterStep,
  /** @deprecated Internal to Flotilla. */ targetsAfter,
  /** @deprecated Internal to Flotilla. */ TOPOLOGY_LIMITS,
  /** @deprecated Internal to Flotilla. */ uniformVshardMap,
  /** @deprecated Internal to Flotilla. */ votersAtRest,
  /** @deprecated Internal to Flotilla. */ votersMax,
  /** @deprecated Internal to Flotilla. */ vshardCounts,
  /** @deprecated Internal to Flotilla. */ vshardsOfGroup,
  /** @deprecated Internal to Flotilla. */ withChild,
  /** @deprecated Internal to Flotilla. */ withGroupCreated,
  /** @deprecated Internal to Flotilla. */ withGroupMembership,
  /** @deprecated Internal to Flotilla. */ withGroupRemoved,
  /** @deprecated Internal to Flotilla. */ withNode,
  /** @deprecated Internal to Flotilla. */ withNodeAddresses,
  /** @deprecated Internal to Flotilla. */ withNodeState,
  /** @deprecated Internal to Flotilla. */ withSplitRouted,
  /** @deprecated Internal to Flotilla. */ withVshardMoved,
  /** @deprecated Internal to Flotilla. */ writeSplit,
} from './internal.js';
