import { type FlotillaError, invalidArgument, isFlotillaError, notReady } from '@flotilla/errors/internal';
import type { GroupPlacement, RoutingTable } from '@flotilla/routing';
import { wrongCluster } from '../../host/errors.js';
import { applyAccessEntry } from './access-changes.js';
import { applyCordon, applyGradualDeparture, withoutStaleMarks } from './node-marks.js';
import { admitEmpty, applyChange, applyDeparture, applyPlacement } from './metadata-changes.js';
import { withDatabases } from './databases-mark.js';
import type { MetadataEntry } from './metadata-entry.js';
import { APPLIED, type MetadataResult } from './metadata-result.js';
import type { MetadataState } from './metadata-state.js';
import { withRejoinMark, withRemovedKeysRevoked, withRevokingMarks } from './removed-keys.js';
import { applyRepairEntry } from './repair-changes.js';
import { applySplitEntry } from './split-changes.js';

/** A command's position in group 0's log. */
export interface LogPosition {
  readonly index: number;
  readonly term: number;
}

/** The state after a command, and its result. A refusal changes only the index. */
export interface AppliedEntry {
  readonly state: MetadataState;
  readonly result: MetadataResult | FlotillaError;
}

/**
 * Applies one command of group 0. Pure and deterministic. A user command changes only the index here; the user's state
 * machine applies it.
 */
export function applyMetadata(before: MetadataState, entry: MetadataEntry, position: LogPosition): AppliedEntry {
  const state: MetadataState = { ...before, index: position.index };
  try {
    const next = applied(state, entry, position);
    return { ...next, state: withRemovedKeysRevoked(withoutStaleMarks(next.state)) };
  } catch (error) {
    if (isFlotillaError(error)) return { state, result: error };
    throw error;
  }
}

function applied(state: MetadataState, entry: MetadataEntry, position: LogPosition): AppliedEntry {
  if (entry.kind === 'epoch-bump') return { state: bumped(state, position.term), result: APPLIED };
  if (entry.kind === 'found') return { state: founded(state, entry), result: APPLIED };
  if (entry.kind === 'user') return { state, result: APPLIED };
  if (state.clusterId === undefined) throw notReady('the cluster is not founded yet');
  switch (entry.kind) {
    case 'level':
      return { state: raised(state, entry), result: APPLIED };
    case 'admit-empty':
      return admitEmpty(state, entry.request);
    case 'access':
    case 'revocation':
      return { state: applyAccessEntry(state, entry), result: APPLIED };
    case 'revoking':
      return { state: withRevokingMarks(applied(state, entry.step, position).state, entry.step), result: APPLIED };
    case 'rejoins':
      return { state: announced(withRejoinMark(state, entry.node, entry.rejoins)), result: APPLIED };
    case 'backup':
      return { state: announced({ ...state, lastBackupMs: entry.wallClockMs }), result: APPLIED };
    case 'databases':
      return { state: announced(withDatabases(state, entry.nodes)), result: APPLIED };
    case 'departure':
      return { state: applyDeparture(state, entry), result: APPLIED };
    case 'gradual-departure':
      return { state: applyGradualDeparture(state, entry), result: APPLIED };
    case 'pause':
      return { state: announced({ ...state, movesPaused: entry.isPaused }), result: APPLIED };
    case 'cordon':
    case 'timed-cordon':
      return { state: announced(applyCordon(state, entry)), result: APPLIED };
    case 'placement':
      return { state: applyPlacement(state, entry), result: APPLIED };
    case 'replication-factor': {
      const next = applyPlacement(state, { ...entry, kind: 'placement', kept: 0 });
      return { state: { ...next, replicationFactor: entry.replicationFactor }, result: APPLIED };
    }
    case 'repair-begin':
    case 'repair-end':
      return { state: applyRepairEntry(state, entry), result: APPLIED };
    case 'split-begin':
    case 'split-keyspaces':
    case 'split-route':
    case 'split-end':
      return applySplitEntry(state, entry);
    case 'batch': {
      let next = state;
      for (const change of entry.changes) next = applyChange(next, change).state;
      return { state: next, result: APPLIED };
    }
    default:
      return applyChange(state, entry);
  }
}

/** The epoch rises once for each term. A second bump in a term is a retry. */
function bumped(state: MetadataState, term: number): MetadataState {
  if (term <= state.epochTerm) return state;
  return { ...state, epoch: state.epoch + 1, epochTerm: term };
}

/** Raises the topology version, so that nodes without a replica of group 0 pull the change. */
function announced(state: MetadataState): MetadataState {
  return { ...state, topology: { ...state.topology, version: state.topology.version + 1 } };
}

function raised(state: MetadataState, { level, nodes }: MetadataEntry & { readonly kind: 'level' }): MetadataState {
  const { topology } = state;
  if (level <= state.level) return state;
  if (nodes !== topology.nodes.size) {
    const reason = `the level was decided for ${nodes} nodes, and there are ${topology.nodes.size}`;
    throw invalidArgument('level', reason);
  }
  return announced({ ...state, level });
}

function founded(state: MetadataState, entry: MetadataEntry & { readonly kind: 'found' }): MetadataState {
  const { clusterId, replicationFactor, topology, routing } = entry;
  if (state.clusterId === clusterId) return state;
  if (state.clusterId !== undefined) {
    throw wrongCluster(
      { ours: state.clusterId, theirs: clusterId },
      `this group belongs to cluster ${state.clusterId}; it cannot be founded again as ${clusterId}`,
    );
  }
  return { ...state, clusterId, replicationFactor, topology, routing, targets: targetsOf(routing) };
}

/** The targets of a fresh cluster: each group stays where it is founded. */
export function targetsOf(routing: RoutingTable): Map<number, GroupPlacement> {
  return new Map([...routing.groups].map(([group, placement]) => [group, { ...placement, confIndex: 0 }]));
}
