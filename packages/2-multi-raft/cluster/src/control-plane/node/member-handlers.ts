import { METADATA_GROUP } from '@flotilla/routing';
import type { PeerRequests } from '../../host/peers/peer-requests.js';
import { isBeingFounded } from '../metadata/being-founded.js';
import { FORWARD_JOIN, FORWARDED_JOIN, JOIN } from '../bootstrap/join-request.js';
import { FORWARDED_JOIN_TIMEOUT_MS, JoinServer } from '../bootstrap/join-server.js';
import {
  CATCH_UP,
  CHANGE_MEMBERSHIP,
  LEADER_ANNOUNCEMENT,
  METADATA_PULL,
  OPEN_REPLICA,
  TRANSFER,
} from '../control/member-requests.js';
import { redirect, throughLeader } from '../control/through-leader.js';
import { WALL_CLOCK } from '../control/wall-clock-request.js';
import { QUOTA_REPORT } from '../members/full-members.js';
import { changeMembership } from '../placement/membership-changes.js';
import { transferTo } from '../placement/replica-commands.js';
import { REPLICA_SURVEY, surveyReplicas } from '../repair/replica-survey.js';
import type { ControlPlane, ControlPlaneOptions } from './control-plane.js';

type HandlerContext = ControlPlaneOptions & { readonly requests: PeerRequests };

/** Answers the requests of other nodes to a member, from now on. */
export function answerRequests(context: HandlerContext, control: ControlPlane): void {
  const { requests, view, groups, replicas } = context;
  const joins = joinServer(context, control);
  requests.handle(JOIN, (request, from, signal) => joins.join(request, from, signal));
  requests.handle(FORWARD_JOIN, (request, from, signal) => joins.forward(request, from, signal));
  requests.handle(FORWARDED_JOIN, (join, from, signal) => joins.joinForwarded(join, from, signal));
  requests.handle(WALL_CLOCK, () => Promise.resolve(Math.max(0, Math.floor(context.runtime.wallClock()))));
  requests.handle(METADATA_PULL, () => Promise.resolve(view.state));
  requests.handle(LEADER_ANNOUNCEMENT, async (led, from) => {
    for (const { group, term } of led) {
      if (control.leaders.hints.learn(group, from.node, term)) control.loop.wake({ kind: 'leader', group });
    }
    return undefined;
  });
  requests.handle(QUOTA_REPORT, async (report, from) => {
    control.fullMembers.received(from.node, report);
    return undefined;
  });
  requests.handle(CHANGE_MEMBERSHIP, (command, _from, signal) =>
    changeMembership(groups, view.state, command, { signal }),
  );
  requests.handle(OPEN_REPLICA, async (replica) => {
    await replicas.open(replica);
    return undefined;
  });
  requests.handle(REPLICA_SURVEY, async (asked) => surveyReplicas(groups, asked));
  requests.handle(CATCH_UP, async (group, _from, signal) => {
    await groups.readIndex(group, { signal });
    return undefined;
  });
  requests.handle(TRANSFER, async (command, _from, signal) => {
    await transferTo(groups, command, { signal });
    return undefined;
  });
}

function joinServer({ runtime, requests, view, isReady }: HandlerContext, control: ControlPlane): JoinServer {
  const { leaders, metadata, loop, rebalancer, deadServers } = control;
  return new JoinServer({
    runtime,
    view,
    notReady: () => (isReady() ? undefined : 'this node is still starting'),
    acting: () => metadata.acting,
    leader: () => {
      const node = leaders.leaderOf(METADATA_GROUP);
      if (node === undefined || node === leaders.nodeId) return undefined;
      return { node, addresses: view.state.topology.nodes.get(node)?.addresses ?? [] };
    },
    propose: (entry, wait) => metadata.proposeAsLeader(entry, wait),
    proposeAnywhere: (entry, wait) => metadata.propose(entry, wait),
    // The rebalancer gives replicas only to active members, and a new cluster has none.
    needsPlanning: async () => !isBeingFounded(view.state) && (await rebalancer.plansJoins()),
    makeRoom: (signal) => deadServers.removeOne(signal),
    forward: (join, signal) =>
      throughLeader(leaders, METADATA_GROUP, (leader) =>
        leader === leaders.nodeId
          ? Promise.reject(redirect(leaders))
          : requests.call(leader, FORWARDED_JOIN, join, { timeoutMs: FORWARDED_JOIN_TIMEOUT_MS, signal }),
      ),
    place: () => loop.wake(),
  });
}
