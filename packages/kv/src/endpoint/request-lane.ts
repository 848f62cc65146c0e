import { encodeClusterMap, type GroupLeader } from '../protocol/cluster-map.js';
import { decodeLaneRequest, encodeErrorReply, encodeJsonReply, encodeReply, isPing } from '../protocol/request-lane.js';
import { type AdminServices, serveAdmin } from './admin-handlers.js';
import type { FullNode } from './endpoint-node.js';
import type { GroupExports } from './group-exports.js';
import { noKeys } from './refusals.js';

export interface LaneServices extends AdminServices {
  readonly exports: GroupExports;
}

/** Answers a request on the request lane. Never rejects: errors are encoded in the answer. */
export async function serveLane(services: LaneServices, body: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
  try {
    if (isPing(body)) return encodeReply(new Uint8Array(0));
    const request = decodeLaneRequest(body);
    if (request.kind === 'map') return encodeReply(clusterMap(services.node));
    if (request.kind === 'export' && services.adminOnly === true) throw noKeys();
    if (request.kind === 'export') return encodeReply(await services.exports.page(request.request, signal));
    return encodeJsonReply(await serveAdmin(services, request.request, signal));
  } catch (error) {
    return encodeErrorReply(error);
  }
}

function clusterMap(node: FullNode): Uint8Array {
  const routing = node.routing();
  const leaders: GroupLeader[] = [];
  for (const group of routing.groups.keys()) {
    const hint = node.leaderHint(group);
    if (hint !== undefined) leaders.push({ group, node: hint.node });
  }
  return encodeClusterMap({
    nodeId: node.nodeId,
    clusterId: node.clusterId,
    routing,
    topology: node.topology(),
    leaders,
  });
}
