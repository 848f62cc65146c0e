import { METADATA_GROUP, type PlannedMove, type ReplicaMove } from '@flotilla/routing';
import { hasQuorum, targetsAfter } from '@flotilla/routing/internal';
import type { ControlContext } from '../control/control-context.js';
import type { MetadataEntry } from '../metadata/metadata-entry.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import type { AutomaticSplits } from './automatic-splits.js';
import { FULL_NODE_LOAD, type NodeLoad } from './node-load.js';
import type { OwnLoad } from './own-load.js';
import type { PlannedSplit } from './split-plan.js';

/** Supplies the rebalancer with the load of the nodes. */
export interface LoadProvider {
  /** One report for each node that answers, this one included; asked once a sweep. */
  read(): Promise<readonly NodeLoad[]>;
}

/** Tells the rebalancer which groups elect their leaders. */
export interface ElectionGate {
  /** The groups that are electing a leader. They are left out of the plan, and delay moves for balance a little. */
  electing(): readonly number[];
}

/** Starts the moves that a sweep has planned. */
export interface MoveDispatcher {
  /**
   * Resolves once the moves are decided, before they are done. `state` is the basis of the plan: if the cluster has
   * changed since, nothing may move.
   */
  dispatch(moves: readonly PlannedMove[], state: MetadataState): Promise<void>;
  /** Begins a split. Without this method, the rebalancer splits no group. */
  split?(split: PlannedSplit): Promise<void>;
}

/** The parts of a rebalancer that a program can replace. */
export interface RebalancerParts {
  readonly loads: LoadProvider;
  readonly gate: ElectionGate;
  readonly dispatcher: MoveDispatcher;
}

/** Replaces some of the default parts: `(parts) => ({ ...parts, loads })`. */
export type ReplaceRebalancerParts = (parts: RebalancerParts) => RebalancerParts;

/** The parts that a node uses unless the program replaces them. */
export function defaultParts(context: ControlContext, own: OwnLoad, splits: AutomaticSplits): RebalancerParts {
  const { metadata } = context;
  return {
    loads: { read: () => collectLoads(context, own) },
    gate: { electing: () => electingGroups(context) },
    dispatcher: {
      // Group 0 refuses a stale plan. The placement driver carries the moves out.
      dispatch: async (moves, state) => {
        await metadata.propose(placementEntry(moves, state));
      },
      split: (split) => splits.begin(split),
    },
  };
}

/**
 * The parts after a program has replaced some. Its dispatcher sees every move, but cannot hold back those that an
 * operator waits for: a removal, or a higher replication factor. Nor can it keep a move from being cancelled.
 */
export function withReplacedParts(own: RebalancerParts, replace: ReplaceRebalancerParts | undefined): RebalancerParts {
  if (replace === undefined) return own;
  let isDispatched = false;
  const dispatch: MoveDispatcher['dispatch'] = (moves, state) => {
    isDispatched = true;
    return own.dispatcher.dispatch(moves, state);
  };
  const { loads, gate, dispatcher } = replace({ ...own, dispatcher: { ...own.dispatcher, dispatch } });
  return {
    loads,
    gate,
    dispatcher: {
      ...(dispatcher.split !== undefined && { split: dispatcher.split.bind(dispatcher) }),
      dispatch: async (moves, state) => {
        isDispatched = false;
        await dispatcher.dispatch(moves, state);
        const awaited = moves.filter(
          ({ group, from, reason }) =>
            reason === 'removal' || reason === 'cancelled' || (from === undefined && group !== METADATA_GROUP),
        );
        if (!isDispatched && awaited.length > 0) await own.dispatcher.dispatch(awaited, state);
      },
    },
  };
}

/** Asks all live members in parallel. A node that does not answer is left out: it keeps its replicas and gets none. */
async function collectLoads({ peers }: ControlContext, own: OwnLoad): Promise<readonly NodeLoad[]> {
  const alive = peers.connected().filter((node) => peers.isAlive(node));
  const ask = (node: number): Promise<NodeLoad> => peers.call(node, FULL_NODE_LOAD, undefined);
  const answers = await Promise.allSettled(alive.map(ask));
  return [await own.measure(), ...answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []))];
}

/** Groups with a reachable majority and no leader. One without a majority may stay so for days, and blocks nothing. */
function electingGroups({ metadata, leaders, peers }: ControlContext): readonly number[] {
  const { routing, topology } = metadata.state;
  const reachable = new Set([...topology.nodes.keys()].filter((id) => peers.isAlive(id)));
  return [...routing.groups.keys()].filter(
    (group) => leaders.leaderOf(group) === undefined && hasQuorum({ table: routing, reachable }, group),
  );
}

/** The entry for moves that were planned from `state`. */
export function placementEntry(moves: readonly ReplicaMove[], state: MetadataState): MetadataEntry {
  return {
    kind: 'placement',
    topologyVersion: state.topology.version,
    routingVersion: state.routing.version,
    targets: targetsAfter(state.targets, moves),
    kept: 0,
  };
}
