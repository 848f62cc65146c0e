import { type FlotillaError, invalidArgument } from '@flotilla/errors/internal';
import {
  createRoutingTable,
  type GroupPlacement,
  METADATA_GROUP,
  type RoutingTable,
} from '../routing-table/routing-table.js';
import { uniformVshardMap } from '../vshard/vshard.js';

/** Options for placing the groups of a new cluster. */
export interface InitialPlacementOptions {
  /** The nodes that may vote, at least one, in any order. */
  readonly nodes: readonly number[];
  /** Number of data groups, without group 0. */
  readonly dataGroups: number;
  /** At least 1. If there are fewer nodes, each group has a replica on all of them. */
  readonly replicationFactor: number;
}

/** The groups of a new cluster and their preferred leaders. */
export interface InitialPlacement {
  /** Group 0 and the data groups, ascending, in incarnation 0. */
  readonly groups: readonly GroupPlacement[];
  /** The preferred leader of each group: a hint for the first election. */
  readonly leaders: ReadonlyMap<number, number>;
}

/**
 * Places the groups of a new cluster. The nodes are sorted. Data group k (from 0) takes as many consecutive nodes as
 * the replication factor, starting at (k · factor) mod N. Group 0 takes the first nodes.
 *
 * @throws {FlotillaError} InvalidArgument for no nodes, a duplicate node, no data group, or a replication factor below
 * 1.
 */
export function initialPlacement(options: InitialPlacementOptions): InitialPlacement {
  const nodes = options.nodes.toSorted((a, b) => a - b);
  const { dataGroups, replicationFactor } = options;
  if (nodes.length === 0) throw invalidPlacement('nodes', 'there are none');
  if (new Set(nodes).size !== nodes.length) throw invalidPlacement('nodes', 'a node is listed twice');
  if (!Number.isSafeInteger(dataGroups) || dataGroups < 1)
    throw invalidPlacement('dataGroups', `must be an integer ≥ 1, got ${dataGroups}`);
  if (!Number.isSafeInteger(replicationFactor) || replicationFactor < 1) {
    throw invalidPlacement('replicationFactor', `must be an integer ≥ 1, got ${replicationFactor}`);
  }
  const replicas = Math.min(replicationFactor, nodes.length);
  const groups: GroupPlacement[] = [];
  const leaders = new Map<number, number>();
  for (let group = METADATA_GROUP; group <= dataGroups; group++) {
    const first = group === METADATA_GROUP ? 0 : ((group - 1) * replicationFactor) % nodes.length;
    const chosen = Array.from({ length: replicas }, (_, at) => nodes[(first + at) % nodes.length] ?? 0);
    groups.push({ group, incarnation: 0, confIndex: 0, voters: chosen.toSorted((a, b) => a - b), learners: [] });
    leaders.set(group, chosen[0] ?? 0);
  }
  return { groups, leaders };
}

/**
 * The routing table of a new cluster, version 1: `initialPlacement` with the uniform map.
 *
 * @throws {FlotillaError} InvalidArgument
 */
export function initialRoutingTable(options: InitialPlacementOptions): RoutingTable {
  return createRoutingTable(initialPlacement(options).groups, uniformVshardMap(options.dataGroups));
}

function invalidPlacement(argument: string, reason: string): FlotillaError<'InvalidArgument'> {
  return invalidArgument(argument, reason, { message: `the cluster was not placed: ${argument}: ${reason}` });
}
