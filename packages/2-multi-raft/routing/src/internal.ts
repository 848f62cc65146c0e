// For the other packages of Flotilla only. These names may change in any release.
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
export { hasQuorum, isOnItsWay, isSettled, newcomers } from './placement/group-progress.js';
export { type InitialPlacement, initialPlacement } from './placement/initial-placement.js';
export {
  isSteadyVoterCount,
  mayPromote,
  METADATA_VOTERS_MAX,
  type PromotionInput,
  votersAtRest,
  votersMax,
} from './placement/join-placement.js';
export {
  isHeavy,
  type LoadPiece,
  type LoadThresholds,
  type PieceMove,
  planLoadExchange,
} from './placement/load-exchange.js';
export { targetAfterStep } from './placement/membership-plan.js';
export { DISK_QUOTA, FILL, isShortOfMemory } from './placement/memory-ledger.js';
export {
  blockedRemovals,
  fittingGroups,
  membersWithoutSpace,
  placementObstacles,
} from './placement/placement-obstacles.js';
export { type GroupTarget, targetsAfter } from './placement/replica-move.js';
export {
  planReplicaLoad,
  planReplicaMoves,
  type PlanScope,
  type ReplicaLoadPlanInput,
  ReplicaPlan,
} from './placement/replica-plan.js';
export { hasSpareHome, planMetadataRefill, planMigration, planReplicaCount } from './placement/requested-plans.js';
export {
  createRoutingTable,
  EMPTY_ROUTING_TABLE,
  type GroupMembership,
  groupsOfNode,
  routingTableFault,
  vshardCounts,
  vshardsOfGroup,
  withGroupCreated,
  withGroupMembership,
  withGroupRemoved,
  withVshardMoved,
} from './routing-table/routing-table.js';
export { groupAfterMoves, holdsKeyspace, KEYSPACE_MOVES, KEYSPACE_RANGE, withMove } from './split/keyspace-moves.js';
export { NO_SPLITS, readSplit, SPLIT, SplitHistory, writeSplit } from './split/split-history.js';
export {
  childrenOf,
  leavingHalf,
  lineageOf,
  offspringOf,
  parentOf,
  routedGroups,
  withChild,
  withSplitRouted,
} from './split/splits.js';
export {
  EMPTY_TOPOLOGY,
  nodeFault,
  nodeOfIncarnation,
  nodesInState,
  TOPOLOGY_LIMITS,
  withNode,
  withNodeAddresses,
  withNodeState,
} from './topology/topology.js';
export { uniformVshardMap } from './vshard/vshard.js';
export { isSpiffeId, SPIFFE_ID_BYTES_MAX } from './topology/spiffe-id.js';
export { CORDON_DURATION } from './topology/cordon-duration.js';
export { decideAdmission } from './topology/admission.js';
export { planLeaderTransfers } from './placement/leader-balance.js';
// The public names too, so that a file needs only one import of this package.
export * from './index.js';
