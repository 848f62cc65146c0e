import type { ClusterView, NodeLink } from '@flotilla/client/internal';
import { FlotillaError, isFlotillaError, type Outcome } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';

/** The way to the other servers. */
export interface Hop {
  readonly runtime: Runtime;
  /** Calls one of the two: at once, if the server's own client is connected. */
  withView(use: (view: ClusterView) => void, failed: (error: FlotillaError) => void): void;
}

/** The link to the leader of a group, or else to a replica, which serves the request or names the leader. */
export function linkFor(view: ClusterView, group: number, anyReplica: boolean): NodeLink | undefined {
  const leader = view.leaderLink(group);
  if (leader !== undefined && (leader.isOpen || !anyReplica)) return leader;
  return view.replicaLink(group, anyReplica);
}

/** Corrects the view after a node's refusal, so that the client's next attempt finds its way. */
export function learnFrom(view: ClusterView, group: number, node: number, refusal: FlotillaError): void {
  if (isFlotillaError(refusal, 'NotLeader') && refusal.details.leader !== undefined) {
    view.setLeader(group, { node: refusal.details.leader, address: refusal.details.address });
  } else if (WRONG_NODE.has(refusal.code)) {
    distrust(view, group, node);
  }
}

/** No visitor can cause these by a bad request for an existing group. */
const WRONG_NODE: ReadonlySet<string> = new Set([
  'NotLeader',
  'GroupNotFound',
  'GroupStopped',
  'QuorumLost',
  'NotReady',
  'Shutdown',
  'StorageFull',
  'StorageFailed',
]);

function distrust(view: ClusterView, group: number, node: number): void {
  view.forgetLeader(group, node);
  view.avoid(node);
  view.refresh();
}

/**
 * Notes that a node was not reached, and returns the error for the client. That has one code whatever the cause: a
 * client would take a refusal of this server's certificate for one of its own token.
 */
export function hopFailed(
  view: ClusterView,
  group: number,
  node: number,
  outcome: Outcome,
  cause?: unknown,
): FlotillaError {
  distrust(view, group, node);
  const address = node === 0 ? `a replica of group ${group}` : `node ${node}`;
  const message = `the server that relays for this client cannot reach ${address}`;
  return new FlotillaError('ConnectionClosed', { message, details: { address }, outcome, cause });
}
