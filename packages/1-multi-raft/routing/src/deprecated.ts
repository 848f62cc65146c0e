// Names that index.ts keeps only because a release offered them.
export {
  /** @deprecated Internal to Flotilla. */ type Address,
  /** @deprecated Internal to Flotilla. */ canonicalAddress,
  /** @deprecated Internal to Flotilla. */ compareAddresses,
  /** @deprecated Internal to Flotilla. */ isAdvertisable,
  /** @deprecated Internal to Flotilla. */ parseAddress,
  /** @deprecated Internal to Flotilla. */ smallestSeed,
  /** @deprecated Internal to Flotilla. */ sortedAddresses,
} from './address/address.js';
export {
  /** @deprecated Internal to Flotilla. */ decodeNodeInfo,
  /** @deprecated Internal to Flotilla. */ decodeRoutingTable,
  /** @deprecated Internal to Flotilla. */ decodeTopology,
  /** @deprecated Internal to Flotilla. */ encodeNodeInfo,
  /** @deprecated Internal to Flotilla. */ encodeRoutingTable,
  /** @deprecated Internal to Flotilla. */ encodeTopology,
} from './codec.js';
export {
  /** @deprecated Internal to Flotilla. */ type DeparturePlanInput,
  /** @deprecated Internal to Flotilla. */ planDeparture,
  /** @deprecated Internal to Flotilla. */ planReturn,
  /** @deprecated Internal to Flotilla. */ type ReturnPlanInput,
} from './placement/departure-plan.js';
export {
  /** @deprecated Internal to Flotilla. */ hasQuorum,
  /** @deprecated Internal to Flotilla. */ isOnItsWay,
  /** @deprecated Internal to Flotilla. */ isSettled,
} from './placement/group-progress.js';
export {
  /** @deprecated Internal to Flotilla. */ type InitialPlacement,
  /** @deprecated Internal to Flotilla. */ initialPlacement,
} from './placement/initial-placement.js';
export {
  /** @deprecated Internal to Flotilla. */ isSteadyVoterCount,
  /** @deprecated Internal to Flotilla. */ mayPromote,
  /** @deprecated Internal to Flotilla. */ METADATA_VOTERS_MAX,
  /** @deprecated Internal to Flotilla. */ type PromotionInput,
  /** @deprecated Internal to Flotilla. */ votersAtRest,
  /** @deprecated Internal to Flotilla. */ votersMax,
} from './placement/join-placement.js';
export {
  /** @deprecated Internal to Flotilla. */ type LoadPiece,
  /** @deprecated Internal to Flotilla. */ type PieceMove,
  /** @deprecated Internal to Flotilla. */ planLoadExchange,
} from './placement/load-exchange.js';
export { /** @deprecated Internal to Flotilla. */ targetAfterStep } from './placement/membership-plan.js';
export {
  /** @deprecated Internal to Flotilla. */ type GroupTarget,
  /** @deprecated Internal to Flotilla. */ targetsAfter,
} from './placement/replica-move.js';
export {
  /** @deprecated Internal to Flotilla. */ planReplicaLoad,
  /** @deprecated Internal to Flotilla. */ type ReplicaLoadPlanInput,
} from './placement/replica-plan.js';
export {
  /** @deprecated Internal to Flotilla. */ createRoutingTable,
  /** @deprecated Internal to Flotilla. */ EMPTY_ROUTING_TABLE,
  /** @deprecated Internal to Flotilla. */ type GroupMembership,
  /** @deprecated Internal to Flotilla. */ groupsOfNode,
  /** @deprecated Internal to Flotilla. */ routingTableFault,
  /** @deprecated Internal to Flotilla. */ vshardCounts,
  /** @deprecated Internal to Flotilla. */ vshardsOfGroup,
  /** @deprecated Internal to Flotilla. */ withGroupCreated,
  /** @deprecated Internal to Flotilla. */ withGroupMembership,
  /** @deprecated Internal to Flotilla. */ withGroupRemoved,
  /** @deprecated Internal to Flotilla. */ withVshardMoved,
} from './routing-table/routing-table.js';
export {
  /** @deprecated Internal to Flotilla. */ NO_SPLITS,
  /** @deprecated Internal to Flotilla. */ readSplit,
  /** @deprecated Internal to Flotilla. */ writeSplit,
} from './split/split-history.js';
export {
  /** @deprecated Internal to Flotilla. */ childrenOf,
  /** @deprecated Internal to Flotilla. */ leavingHalf,
  /** @deprecated Internal to Flotilla. */ lineageOf,
  /** @deprecated Internal to Flotilla. */ parentOf,
  /** @deprecated Internal to Flotilla. */ withChild,
  /** @deprecated Internal to Flotilla. */ withSplitRouted,
} from './split/splits.js';
export {
  /** @deprecated Internal to Flotilla. */ EMPTY_TOPOLOGY,
  /** @deprecated Internal to Flotilla. */ nodeFault,
  /** @deprecated Internal to Flotilla. */ nodeOfIncarnation,
  /** @deprecated Internal to Flotilla. */ nodesInState,
  /** @deprecated Internal to Flotilla. */ TOPOLOGY_LIMITS,
  /** @deprecated Internal to Flotilla. */ withNode,
  /** @deprecated Internal to Flotilla. */ withNodeAddresses,
  /** @deprecated Internal to Flotilla. */ withNodeState,
} from './topology/topology.js';
export { /** @deprecated Internal to Flotilla. */ uniformVshardMap } from './vshard/vshard.js';
