import { nothing, varint } from '@flotilla/bytes/internal';
import { invalidArgument, notReady, timedOut } from '@flotilla/errors/internal';
import { withDeadline } from '@flotilla/runtime';
import type { WaitOptions } from '../../host/group-set/hosted-groups.js';
import { RequestId, type RequestKind } from '../../host/peers/peer-requests.js';
import type { ControlContext } from '../control/control-context.js';
import { METADATA_PULL } from '../control/member-requests.js';
import type { MetadataGroup } from '../control/metadata-group.js';
import { type LeaderCall, type LeaderRequest, serveOnLeader } from '../control/through-leader.js';
import { accessEntry } from '../metadata/access-changes.js';
import { ACCESS_CHANGE, type AccessChange, isSpiffeChange } from '../metadata/access-state.js';
import { unsafeChange } from '../metadata/cluster-errors.js';

const CHANGE_ACCESS: LeaderRequest<AccessChange, undefined> = {
  id: RequestId.ChangeAccess,
  name: 'change of access',
  forward: { id: RequestId.ForwardChangeAccess, name: 'forward a change of access' },
  question: ACCESS_CHANGE,
  answer: nothing,
};

/** Answered when the node knows the metadata of this index. */
const LEARN_METADATA: RequestKind<number, undefined> = {
  id: RequestId.LearnMetadata,
  name: 'learn of a change of access',
  question: varint,
  answer: nothing,
};

/** How long a change waits for the other servers (ms). A slower one learns of it from heartbeats. */
const SPREAD_MS = 1_000;

type Context = Pick<ControlContext, 'runtime' | 'config' | 'view' | 'peers' | 'leaders'> & {
  readonly metadata: MetadataGroup;
  /** This node's id, if it has SPIFFE settings. */
  readonly spiffeId: string | undefined;
};

/**
 * Serves changes of access on this node.
 *
 * @returns A call that resolves when the change holds on all servers that group 0's leader reaches. It rejects with
 * UnsafeMembershipChange, or as `applyAccessEntry` does
 */
export function serveAccessChanges(context: Context): LeaderCall<AccessChange, undefined> {
  const { view, peers } = context;
  peers.handle(LEARN_METADATA, async (index, from, signal) => {
    if (view.state.index < index) view.offer(await peers.call(from.node, METADATA_PULL, undefined, { signal }));
    return undefined;
  });
  const onLeader = serveOnLeader(context, CHANGE_ACCESS, (change, wait) => decide(context, change, wait));
  return async (change, wait) => {
    if (isSpiffeChange(change) && context.spiffeId === undefined)
      throw invalidArgument('id', 'SPIFFE ids have no effect on servers without spiffeMembers, so nothing was changed');
    return onLeader(change, wait);
  };
}

async function decide(context: Context, change: AccessChange, wait: WaitOptions): Promise<undefined> {
  const { runtime, metadata, peers } = context;
  metadata.checkActing();
  if (change.kind === 'revoke-certificates') checkQuorums(context, change.pins);
  if (change.kind === 'revoke-ids') {
    checkIdsRecorded(context);
    checkQuorums(context, [...change.pins, ...change.ids]);
  }
  const { index } = await metadata.proposeAsLeader(accessEntry(metadata.state, change), wait);
  const servers = peers.all().filter(({ id, addresses }) => addresses.length > 0 && peers.isAlive(id));
  const deadline = { ms: SPREAD_MS, expired: () => timedOut(LEARN_METADATA.name, SPREAD_MS) };
  await Promise.allSettled(
    servers.map(({ id }) =>
      withDeadline(runtime, deadline, (signal) => peers.call(id, LEARN_METADATA, index, { signal })),
    ),
  );
  return undefined;
}

/** `checkQuorums` needs the id of each live voter. They record theirs moments after their start. */
function checkIdsRecorded({ metadata, peers }: Context): void {
  const { routing, spiffeIds } = metadata.state;
  const voters = [...routing.groups.values()].flatMap((group) => group.voters);
  const unknown = voters.find((id) => peers.isAlive(id) && !spiffeIds.has(id));
  if (unknown !== undefined) throw notReady(`the SPIFFE id of node ${unknown} is not on record yet`);
}

/** A revocation cannot be undone, so it must not shut out a voter that a group needs for its majority. */
function checkQuorums({ metadata, peers }: Context, pins: readonly string[]): void {
  const { topology, routing, spiffeIds } = metadata.state;
  const isShutOut = (id: number): boolean =>
    [...(topology.nodes.get(id)?.spkiPins ?? []), ...(spiffeIds.get(id) ?? [])].some((pin) => pins.includes(pin));
  for (const { group, voters } of routing.groups.values()) {
    const live = voters.filter((id) => peers.isAlive(id));
    const lost = live.filter(isShutOut);
    const [node] = lost;
    const left = { voters: live.length - lost.length, required: Math.floor(voters.length / 2) + 1 };
    if (node === undefined || left.voters >= left.required) continue;
    const reason = `group ${group} needs node ${lost.join(', ')} for its majority`;
    throw unsafeChange(
      { node, group, ...left },
      spiffeIds.get(node)?.some((id) => pins.includes(id)) === true
        ? `${reason}, and the id is on record for it. Nothing was revoked. Give the node a new id first, and remove ` +
            'the old one with flotilla members pin'
        : `${reason}, and the key is on record for it. Nothing was revoked. Give the node a new key, then remove the old ` +
            'pin with flotilla members pin, which revokes it',
    );
  }
}
