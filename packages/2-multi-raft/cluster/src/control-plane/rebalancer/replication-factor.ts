import { type FlotillaError, invalidArgument } from '@flotilla/errors/internal';
import { METADATA_GROUP } from '@flotilla/routing';
import { type GroupTarget, hasQuorum, isSettled, nodesInState, planReplicaCount } from '@flotilla/routing/internal';
import { quorumLost, unsafeChange } from '../metadata/cluster-errors.js';
import { factorRefusal } from '../metadata/entry-refusal.js';
import type { MetadataEntry } from '../metadata/metadata-entry.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { checkNotPaused } from '../placement/move-pause.js';
import { inputOfLoads } from './node-facts.js';
import type { NodeLoad } from './node-load.js';

/**
 * The entry that sets the replication factor. It has the targets of the groups that shrink. The others must have a
 * place for their further voters, which the rebalancer adds within its limits.
 *
 * @throws {FlotillaError} InvalidArgument if there are too few servers; QuorumLost if a group could not follow;
 * UnsafeMembershipChange if the additional replicas have no place; QuotaExceeded if they do not fit
 */
export function replicationFactorEntry(
  state: MetadataState,
  loads: readonly NodeLoad[],
  factor: number,
): MetadataEntry {
  const refusal = factorRefusal(factor) ?? tooFewServers(state, factor);
  if (refusal !== undefined) throw refusal;
  if (factor > state.replicationFactor)
    checkNotPaused(state, 'replicationFactor', 'the replication factor cannot rise');
  const input = { ...inputOfLoads(state, loads), replicationFactor: factor };
  const targets = planReplicaCount(input, factor > state.replicationFactor);
  const planned = new Map(targets.map(({ group, voters }) => [group, voters]));
  for (const [group, target] of state.targets) {
    if (group === METADATA_GROUP || factor === state.replicationFactor) continue;
    if (!hasQuorum(input, group)) throw withoutQuorum(state, group, input.reachable);
    const voters = (planned.get(group) ?? target.voters).length;
    if (factor > state.replicationFactor && voters < factor)
      throw noPlace(state, group, voters, factor, input.reachable);
  }
  const isShrinking = ({ group, voters }: GroupTarget): boolean =>
    voters.length < (state.targets.get(group)?.voters.length ?? 0);
  return {
    kind: 'replication-factor',
    replicationFactor: factor,
    topologyVersion: state.topology.version,
    routingVersion: state.routing.version,
    targets: targets.filter(isShrinking),
  };
}

/** Whether every group has the voters of its target, and no target lacks one. */
export function isReplicated(state: MetadataState): boolean {
  const { routing: table, targets, replicationFactor } = state;
  return (
    !lacksVoters(state) && [...targets.values()].every((target) => isSettled({ table, replicationFactor }, target))
  );
}

/**
 * Whether the target of a data group has fewer voters than the factor asks for, although there are servers for more.
 */
export function lacksVoters(state: MetadataState): boolean {
  const wanted = Math.min(state.replicationFactor, servers(state).length);
  return [...state.targets.values()].some(({ group, voters }) => group !== METADATA_GROUP && voters.length < wanted);
}

function servers({ topology }: MetadataState): number[] {
  return nodesInState(topology, 'active').flatMap(({ id, voter }) => (voter ? [id] : []));
}

function tooFewServers(state: MetadataState, factor: number): FlotillaError | undefined {
  const { length } = servers(state);
  if (factor <= length || factor <= state.replicationFactor) return undefined;
  return invalidArgument(
    'replicationFactor',
    `a replication factor of ${factor} needs ${factor} servers, and the cluster has ${length}. Nothing was changed; ` +
      'add servers first',
  );
}

function withoutQuorum({ routing }: MetadataState, group: number, nodes: ReadonlySet<number>): FlotillaError {
  const voters = routing.groups.get(group)?.voters ?? [];
  const reachable = voters.filter((voter) => nodes.has(voter)).length;
  return quorumLost(
    { group, reachable, voters: voters.length },
    `group ${group} cannot change its replicas: ${reachable} of ${voters.length} voters can be reached. Nothing ` +
      'was changed; bring voters back, or run "flotilla repair" if they are lost for good',
  );
}

function noPlace(
  state: MetadataState,
  group: number,
  voters: number,
  required: number,
  reachable: ReadonlySet<number>,
): FlotillaError {
  const away = servers(state).filter((node) => !reachable.has(node));
  const why = away.length === 0 ? '' : `, since node ${away.join(', ')} cannot be reached`;
  return unsafeChange(
    { node: away[0] ?? 0, group, voters, required },
    `group ${group} has a place for ${voters} of ${required} replicas${why}. Nothing was changed`,
  );
}
