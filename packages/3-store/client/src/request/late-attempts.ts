import { answerOf, errorOfAnswer, refusalOf } from '@flotilla/protocol/internal';
import type { ClusterView } from '../cluster-view/cluster-view.js';
import type { NodeLink } from '../connection/node-link.js';
import type { PendingRequest } from './pending-request.js';

/**
 * How much longer an overdue attempt may take, in ms; 0 if it has failed. What is still on its way is not sent again: a
 * copy would only wait behind it.
 */
export function extensionMs(request: PendingRequest, view: ClusterView): number {
  const { link, spec, group, attemptLimitMs } = request;
  if (link?.isOpen !== true) return 0;
  const leftMs = attemptLimitMs + 2 * link.roundTripMs - link.unhinderedMs;
  if (leftMs >= 1) return leftMs;
  if (!request.isSent || (spec.kind === 'read' && spec.runsCode === undefined)) return 0;
  if (spec.kind === 'read' && spec.runsCode === 'anywhere') return attemptLimitMs;
  // A leader answers each write when it commits or steps down. Until then it is at work, unless it was replaced.
  if (request.isLate && view.reportedLeader(group) !== (request.meantLeader || request.targetNode)) return 0;
  request.isLate = true;
  view.refresh();
  return attemptLimitMs / 2 + link.roundTripMs;
}

/**
 * Gives up an attempt on a silent link, but takes its answer if that is a success. The link may only have become much
 * slower, and that answer then comes before the one to any retry.
 */
export function acceptLateSuccess(request: PendingRequest, link: NodeLink): void {
  const { group, session, sequence, targetNode, mayRelay } = request;
  const clientId = session?.clientId;
  link.abandon(request, (body) => {
    const isSame = request.group === group && request.session === session && request.sequence === sequence;
    if (request.settled || !isSame || refusalOf(body) !== undefined) return;
    if (request.spec.kind !== 'register' && errorOfAnswer(answerOf(body)) !== undefined) return;
    // A later attempt to register has drawn another id.
    if (session !== undefined && clientId !== undefined) session.clientId = clientId;
    request.targetNode = targetNode;
    request.mayRelay = mayRelay;
    request.answered(body);
  });
}
