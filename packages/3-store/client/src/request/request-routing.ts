import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import type { ClusterView } from '../cluster-view/cluster-view.js';
import type { NodeLink } from '../connection/node-link.js';
import type { PendingRequest } from './pending-request.js';
import { failureKind } from './retry-rules.js';

/** Consecutive redirects that are followed at once. Later ones back off, since nodes may redirect in a circle. */
export const PROMPT_REDIRECTS = 3;

/** Prefers an open link to a node that can serve the request, then a relay, then a link that is being dialled. */
export function routeRequest(view: ClusterView, request: PendingRequest): NodeLink | undefined {
  const { near, merged } = request.spec;
  if (merged !== undefined) {
    request.mayRelay = merged.mayRelay;
    return merged.link.isOpen ? merged.link : undefined;
  }
  const { group, needsLeader: toLeader } = request;
  const nearLink = !toLeader && near !== 0 && request.attempts === 0 ? view.linkOf(near) : undefined;
  const leader = toLeader ? view.leaderLink(group) : undefined;
  const link = nearLink ?? leader ?? view.replicaLink(group, !toLeader);
  // A replica that is asked for the leader may be cut off, or name one that this client cannot reach.
  const isGuess =
    leader === undefined && (request.failures % 2 === 1 || (toLeader && view.leaderOf(group) !== undefined));
  const relay = link?.isOpen !== true || isGuess ? view.relayLink() : undefined;
  request.meantLeader = toLeader ? (view.leaderOf(group)?.node ?? 0) : 0;
  request.mayRelay = relay !== undefined || nearLink !== undefined;
  const chosen = relay ?? link;
  request.targetNode =
    (chosen === leader && leader !== undefined ? view.leaderOf(group)?.node : undefined) ?? chosen?.nodeId ?? 0;
  return chosen;
}

/** Updates the view from a failure. Returns true if the failure names the node to try next. */
export function learnFromFailure(view: ClusterView, request: PendingRequest, error: FlotillaError): boolean {
  const { group, targetNode } = request;
  const kind = failureKind(error);
  if (kind === 'busy') return false;
  const isRelayStuck = request.mayRelay && (kind === 'broken' || request.failures >= PROMPT_REDIRECTS);
  if (request.consistency !== 'linearizable' || isRelayStuck) view.avoid(targetNode);
  if (isFlotillaError(error, 'NotLeader') && error.details.group === group) {
    const { leader, address } = error.details;
    if (leader !== undefined && leader !== targetNode) {
      view.setLeader(group, { node: leader, address });
      return true;
    }
  }
  view.forgetLeader(group, targetNode);
  view.refresh();
  return false;
}
