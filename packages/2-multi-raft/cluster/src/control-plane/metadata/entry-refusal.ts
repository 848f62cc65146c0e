import { type FlotillaError, invalidArgument } from '@flotilla/errors/internal';
import type { ClusterChange } from './cluster-change.js';
import { levelMismatch } from './cluster-errors.js';
import { CLUSTER_LEVEL } from './cluster-level.js';
import type { MetadataEntry } from './metadata-entry.js';

/** Ids are given by counting up from the highest one, so a new node must leave room above it. */
export const NODE_ID_MAX: number = 2 ** 52;

const REPLICATION_FACTOR_MAX = 9;

/**
 * The error for a command that must not enter the log of group 0, if any. Old logs may hold such commands, and
 * `applyMetadata` applies them.
 */
export function entryRefusal(entry: MetadataEntry): FlotillaError | undefined {
  switch (entry.kind) {
    case 'batch':
      return entry.changes.map(refusalOfChange).find((refusal) => refusal !== undefined);
    case 'level':
      return entry.level > CLUSTER_LEVEL ? laterLevel(entry.level) : undefined;
    case 'replication-factor':
      return factorRefusal(entry.replicationFactor);
    case 'admit-empty':
      return refusalOfChange({ kind: 'topology', change: { kind: 'admit', request: entry.request, learnerOf: [] } });
    case 'access':
    case 'backup':
    case 'cordon':
    case 'databases':
    case 'departure':
    case 'gradual-departure':
    case 'pause':
    case 'placement':
    case 'rejoins':
    case 'revocation':
    case 'revoking':
    case 'repair-begin':
    case 'repair-end':
    case 'split-begin':
    case 'split-keyspaces':
    case 'split-route':
    case 'split-end':
    case 'timed-cordon':
    case 'found':
    case 'epoch-bump':
    case 'user':
      return undefined;
    default:
      return refusalOfChange(entry);
  }
}

/** The error for an invalid replication factor, if any. */
export function factorRefusal(factor: number): FlotillaError | undefined {
  if (Number.isInteger(factor) && factor >= 1 && factor <= REPLICATION_FACTOR_MAX) return undefined;
  const reason = `the replication factor must be an integer from 1 to ${REPLICATION_FACTOR_MAX}, got ${String(factor)}`;
  return invalidArgument('replicationFactor', reason);
}

function refusalOfChange(entry: ClusterChange): FlotillaError | undefined {
  if (entry.kind === 'routing') {
    return invalidArgument(
      'vshard',
      `vShard ${entry.change.vshard} cannot move alone: its keys would stay in the group that has them`,
    );
  }
  if (entry.kind !== 'topology') return undefined;
  const { change } = entry;
  const id = change.kind === 'admit' ? change.request.id : change.kind === 'reserve' ? change.node : 0;
  return id > NODE_ID_MAX
    ? invalidArgument('node', `node id ${id} leaves no ids for later nodes; use one below ${NODE_ID_MAX}`)
    : undefined;
}

function laterLevel(level: number): FlotillaError {
  return levelMismatch(
    CLUSTER_LEVEL,
    level,
    `cluster level ${level} is above ${CLUSTER_LEVEL}, the highest that this node understands. Upgrade this node`,
  );
}
