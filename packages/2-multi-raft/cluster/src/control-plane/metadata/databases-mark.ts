// A replica that keeps no files would stop at the first entry of a tenant. So a cluster gets its first tenant only
// after group 0 has noted that all replicas keep files. From then on, each member keeps them, whatever its program.
import { notReady } from '@flotilla/errors/internal';
import { METADATA_GROUP } from '@flotilla/routing';
import type { MetadataState } from './metadata-state.js';

/** The nodes that have a replica of a data group, or are to get one; ascending. */
export function replicaHolders({ routing, targets }: MetadataState): number[] {
  const placements = [...routing.groups.values(), ...targets.values()].filter(({ group }) => group !== METADATA_GROUP);
  return [...new Set(placements.flatMap(({ voters, learners }) => [...voters, ...learners]))].sort((a, b) => a - b);
}

/** @param nodes Those that keep files. @throws {FlotillaError} NotReady */
export function withDatabases(state: MetadataState, nodes: readonly number[]): MetadataState {
  if (state.hasDatabases) return state;
  if (state.splits.length > 0) throw notReady('a group is being split');
  const other = replicaHolders(state).find((node) => !nodes.includes(node));
  if (other !== undefined) throw notReady(`node ${other} is not known to keep files`);
  return { ...state, hasDatabases: true };
}
