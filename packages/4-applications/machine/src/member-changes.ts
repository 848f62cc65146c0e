import type { CallOptions, ClusterNode, GroupMember } from '@flotilla/cluster';
import { checkWait, nodeIdCollision, peersOf, retriesOf, TIMED } from '@flotilla/cluster/internal';
import { check, invalidArgument, isFlotillaError, notReady, POSITIVE, TEXT } from '@flotilla/errors/internal';
import { canonicalAddress } from '@flotilla/routing/internal';
import { onAbort } from '@flotilla/runtime';

/**
 * Lists and changes the members of a cluster, from any member. A change waits for 60,000 ms by default. One that has
 * begun goes on after a Timeout, and the same call waits for it again.
 */
export interface MemberChanges {
  /** The members as this one knows them, by id. Works without a leader; empty until this one has joined. */
  members(): readonly GroupMember[];
  /**
   * Reserves the id, waits until that member has joined, and moves its share of the replicas to it. Start it with that
   * id and an empty folder, before or during the call. Rejects with NodeIdCollision if the id was removed, and with
   * InvalidArgument if it has another address.
   */
  addMember(id: number, address: string, options?: CallOptions): Promise<void>;
  /**
   * Moves a member's replicas to the others, and removes it for good. If it runs, it calls its `onFailed`. Rejects with
   * UnsafeMembershipChange if a group would have too few voters.
   */
  removeMember(id: number, options?: CallOptions): Promise<void>;
  /**
   * Waits for a new member as `addMember` does, moves the replicas of the old one to it, and removes the old one. The
   * address may be that of the old member, as after a lost disk.
   */
  replaceMember(oldId: number, newId: number, address: string, options?: CallOptions): Promise<void>;
}

const DEFAULT_TIMEOUT_MS = 60_000;

/** The changes of a node's members. */
export function memberChangesOf(node: ClusterNode): MemberChanges {
  return {
    members: () => listMembers(node),
    async addMember(id, address, options = {}) {
      await change(node, 'addMember', options, newMember('id', id, address), async (signal) => {
        const { placement = 'moving' } = await node.rebalance({ signal });
        if (placement === 'moving') throw notReady(`replicas are still moving to member ${id}`);
      });
    },
    async removeMember(id, options = {}) {
      check('id', id, POSITIVE);
      const removing = change(node, 'removeMember', options, undefined, (signal) =>
        node.members.remove(id, { signal }),
      );
      await removing.catch(unlessLeft(node, id));
    },
    async replaceMember(oldId, newId, address, options = {}) {
      check('oldId', oldId, POSITIVE);
      const added = newMember('newId', newId, address);
      if (oldId === newId) throw invalidArgument('newId', `must differ from ${oldId}: the old member may have voted`);
      const replace = (signal: AbortSignal): Promise<void> => node.members.replace(oldId, newId, { signal });
      await change(node, 'replaceMember', options, added, replace).catch(unlessLeft(node, oldId));
    },
  };
}

function listMembers(node: ClusterNode): readonly GroupMember[] {
  const voters = new Set([...node.routing().groups.values()].flatMap((group) => group.voters));
  return [...node.topology().nodes.values()]
    .filter(({ state }) => state !== 'decommissioned')
    .map(({ id, addresses }) => ({
      id,
      address: addresses[0] ?? '',
      voter: voters.has(id),
      connected: id === node.nodeId || peersOf(node)?.isReachable(id) === true,
    }))
    .sort((a, b) => a.id - b.id);
}

type NewMember = Pick<GroupMember, 'id' | 'address'>;

function newMember(argument: string, id: number, address: string): NewMember {
  check(argument, id, POSITIVE);
  check('address', address, TEXT);
  return { id, address: canonicalAddress(address) };
}

/** Waits for the new member, if any, and then runs the step. Both are repeated through elections. */
function change(
  node: ClusterNode,
  name: string,
  options: CallOptions,
  added: NewMember | undefined,
  step: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  checkWait(options, TIMED);
  const { timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  return retriesOf(node).run(name, { ...options, timeoutMs }, async (attempts, deadline) => {
    // A node that fails or stops no longer learns that the change is complete.
    const ended = new AbortController();
    const forgetNode = node.watchLifecycle(() => ended.abort());
    const forgetDeadline = onAbort(deadline, () => ended.abort());
    try {
      if (added !== undefined) await requireJoined(node, added, ended.signal);
      await attempts.track(() => step(ended.signal));
    } finally {
      forgetNode();
      forgetDeadline();
    }
  });
}

/** Reserves the id of a member that has not joined. @throws NotReady until it is active */
async function requireJoined(node: ClusterNode, { id, address }: NewMember, signal: AbortSignal): Promise<void> {
  const { nodes, lastNodeId } = node.topology();
  const known = nodes.get(id);
  if (known === undefined) {
    if (id > lastNodeId) await node.members.add({ nodeId: id }, { signal }).catch(unlessJoined);
    throw notReady(`member ${id} has not joined: start it at ${address}, with this id and an empty folder`);
  }
  if (known.state === 'draining' || known.state === 'decommissioned')
    throw nodeIdCollision(id, `member ${id} was removed, and ids are never used again. Choose another id`);
  if (!known.addresses.includes(address))
    throw invalidArgument(
      'address',
      `member ${id} is at ${known.addresses.join(', ') || 'no address'}, not at ${address}`,
    );
  if (known.state === 'joining') throw notReady(`member ${id} is catching up`);
}

/** The member may join while its id is being reserved. */
function unlessJoined(error: unknown): void {
  if (!isFlotillaError(error, 'NodeIdCollision')) throw error;
}

/** A member that removes itself is refused by the others before it gets the answer. */
function unlessLeft(node: ClusterNode, id: number): (error: unknown) => void {
  return (error) => {
    const isLeaving = ['draining', 'decommissioned'].includes(node.topology().nodes.get(id)?.state ?? '');
    if (!(id === node.nodeId && isLeaving && isFlotillaError(error, 'UnknownIncarnation'))) throw error;
  };
}
