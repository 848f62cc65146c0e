import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import { notReady } from '@flotilla/errors/internal';
import type { Command } from '@flotilla/protocol';
import { groupOfKeyspace, invalidCommand, isMovableKeyspace } from '@flotilla/protocol/internal';
import { groupOfVshard } from '@flotilla/routing';
import { checkOwnership, keyspaceElsewhere } from '../split/ownership.js';
import type { KvGroups } from '../state-machine/kv-groups.js';
import type { KvStore } from '../store/kv-store.js';
import type { FullNode } from './endpoint-node.js';

/** This node holds no replica of the group. */
export function groupNotFound(group: number): FlotillaError<'GroupNotFound'> {
  return new FlotillaError('GroupNotFound', {
    message: `this node holds no replica of group ${group}; fetch the cluster map again`,
    details: { group },
  });
}

export function groupStopped(group: number, cause: Error): FlotillaError<'GroupStopped'> {
  const message = `group ${group} stopped on this node: ${cause.message}`;
  return new FlotillaError('GroupStopped', { message, details: { group, reason: cause.message }, cause });
}

/** This node does not lead the group. */
export function notLeader(
  group: number,
  leader?: { readonly node: number; readonly address: string | undefined },
): FlotillaError<'NotLeader'> {
  const where = leader === undefined ? 'its leader is unknown' : `node ${leader.node} leads it`;
  return new FlotillaError('NotLeader', {
    message: `this node does not lead group ${group}; ${where}; nothing was done`,
    details: {
      group,
      ...(leader === undefined ? {} : { leader: leader.node }),
      ...(leader?.address === undefined ? {} : { address: leader.address }),
    },
  });
}

/** The error if this node cannot reach a quorum of the group. Undefined if it can, or does not know. */
export function quorumLost(node: FullNode, group: number): FlotillaError<'QuorumLost'> | undefined {
  const known = node.reachableVoters(group);
  if (known === undefined) return undefined;
  const { voters, reachable } = known;
  const needed = Math.floor(voters / 2) + 1;
  if (reachable >= needed) return undefined;
  return new FlotillaError('QuorumLost', {
    message: `group ${group} has no leader: ${reachable} of ${voters} voters reachable, ${needed} needed; nothing was done`,
    details: { group, reachable, voters },
    outcome: 'definite',
  });
}

/** Returns the refusal, or its cause: a group without a leader may have lost its quorum. */
export function withCause(node: FullNode, error: FlotillaError): FlotillaError {
  if (!isFlotillaError(error, 'NotLeader') || error.details.leader !== undefined) return error;
  return quorumLost(node, error.details.group) ?? error;
}

/** This node applies nothing new, so its reads would stay stale. */
export function diskStuck(): FlotillaError<'NotReady'> {
  const message = 'the disk of this node is full or hangs, so that it falls behind; go to another replica';
  return notReady('the disk is full or hangs', { message });
}

/**
 * Refuses a command whose keys belong to another group.
 *
 * @throws {FlotillaError} WrongOwner with the owner as hint, VShardNotMapped, or InvalidArgument for a numbered
 * keyspace
 */
export function checkOwner(node: FullNode, group: number, keyspace: number, vshard: number | undefined): void {
  const pinned = groupOfKeyspace(keyspace, isMovableKeyspace(keyspace) ? node.routing().keyspaces : undefined);
  if (pinned !== undefined) {
    if (pinned === group) return;
    // The client may know of a split before this node does. It tries again.
    if (isMovableKeyspace(keyspace)) throw keyspaceElsewhere(keyspace, pinned);
    throw invalidCommand('group', `keyspace ${keyspace} lives in group ${pinned}, not in ${group}`);
  }
  if (vshard === undefined) return;
  const owner = groupOfVshard(node.routing(), vshard);
  if (owner === group) return;
  // A child exists only after its parent has released the vShard, so it need not wait for the routing.
  if (node.pendingSplits().some(({ child, vshards }) => child === group && vshards.includes(vshard))) return;
  if (owner === undefined) {
    throw new FlotillaError('VShardNotMapped', {
      message: `vShard ${vshard} is mapped to no group; nothing was done`,
      details: { vshard },
    });
  }
  throw new FlotillaError('WrongOwner', {
    message: `vShard ${vshard} belongs to group ${owner}, not to ${group}; nothing was done`,
    details: { vshard, hint: owner },
  });
}

/** The refusal of a request for keys by an endpoint that serves admin operations alone. */
export function noKeys(): FlotillaError {
  return invalidCommand('operation', 'this cluster runs a state machine over bytes, and has no keys');
}

/** The store that serves a command now. @throws {FlotillaError} GroupNotFound, or as `checkOwnership` does */
export function storeFor(groups: KvGroups, group: number, command: Command): KvStore {
  const store = groups.machine(group)?.store;
  if (store === undefined) throw groupNotFound(group);
  checkOwnership(store.splits, command);
  return store;
}
