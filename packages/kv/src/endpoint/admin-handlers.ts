import { FlotillaError } from '@flotilla/errors';
import { METADATA_GROUP } from '@flotilla/routing';
import type { Runtime } from '@flotilla/runtime';
import {
  type AdminRequest,
  decodeLaneRequest,
  encodeErrorReply,
  encodeJsonReply,
  encodeReply,
  isPing,
  type MemberReport,
  type StoreReport,
} from '../protocol/request-lane.js';
import { encodeClusterMap, type GroupLeader } from '../protocol/cluster-map.js';
import { invalidArgument } from '../protocol/command-check.js';
import type { KvGroups } from '../state-machine/kv-groups.js';
import type { EndpointNode } from './endpoint-node.js';
import type { GroupExports } from './group-exports.js';
import { quorumLost } from './refusals.js';
import { vshardReports } from './vshard-reports.js';
import type { Watches } from './watches.js';

export interface LaneServices {
  readonly node: EndpointNode;
  readonly groups: KvGroups;
  readonly watches: Watches;
  readonly exports: GroupExports;
  readonly runtime: Runtime;
  /** Fields that the host adds to the answer of `nodeStatus`, such as its process id. */
  readonly hostStatus: () => Readonly<Record<string, unknown>>;
}

/** Answers a request on the request lane. Never rejects: errors are encoded in the answer. */
export async function serveLane(services: LaneServices, body: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
  try {
    if (isPing(body)) return encodeReply(new Uint8Array(0));
    const request = decodeLaneRequest(body);
    if (request.kind === 'map') return encodeReply(clusterMap(services.node));
    if (request.kind === 'export') return encodeReply(await services.exports.page(request.request, signal));
    return encodeJsonReply(await serveAdmin(services, request.request, signal));
  } catch (error) {
    return encodeErrorReply(error);
  }
}

function clusterMap(node: EndpointNode): Uint8Array {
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

/** The group whose leader decides on an operator's request; undefined: any node answers it alone. */
function decidingGroup(request: AdminRequest): number | undefined {
  switch (request.op) {
    case 'membersAdd':
    case 'membersRemove':
    case 'membersReplace':
    case 'membersKeep':
    case 'membersPin':
    case 'rebalance':
    case 'rebalanceLog':
    case 'split':
    case 'migrate':
    case 'setReplicationFactor':
      return METADATA_GROUP;
    case 'transfer':
      return request.group;
    default:
      return undefined;
  }
}

function serveAdmin(services: LaneServices, request: AdminRequest, signal: AbortSignal): unknown {
  const { node, hostStatus } = services;
  const group = decidingGroup(request);
  const lost = group === undefined ? undefined : quorumLost(node, group);
  if (lost !== undefined) throw lost;
  switch (request.op) {
    case 'nodeStatus':
      return { ...node.status(), ...hostStatus() };
    case 'membersList':
      return memberReports(node);
    case 'membersAdd':
      return node.members.add(request.nodeId === undefined ? {} : { nodeId: request.nodeId }, { signal });
    case 'membersRemove':
      return node.members.remove(request.node, { signal });
    case 'membersReplace':
      return node.members.replace(request.oldNode, request.newNode, { signal });
    case 'membersKeep':
      return node.members.keep(request.node, { signal });
    case 'membersPin':
      return node.members.pin(request.node, { add: request.add, remove: request.remove }, { signal });
    case 'transfer':
      checkGroup(node, request.group);
      return node.transfer(request.group, request.to, { signal });
    case 'rebalance':
      return node.rebalance({ dryRun: request.dryRun, signal });
    case 'rebalanceLog':
      return node.rebalanceLog({ signal });
    case 'split':
      return (
        node.split?.(request.group, { vshards: request.vshards, force: request.force, signal }) ?? unsupported(request)
      );
    case 'migrate':
      return node.migrate?.(request.vshard, request.node, { force: request.force, signal }) ?? unsupported(request);
    case 'setReplicationFactor':
      return node.setReplicationFactor?.(request.factor, { wait: request.wait, signal }) ?? unsupported(request);
    case 'vshards':
      return vshardReports(services, request.groups, signal);
    case 'repair': {
      // It explains by itself what to do if group 0 has no majority.
      const { op: _op, ...options } = request;
      return node.repair?.({ ...options, signal }) ?? unsupported(request);
    }
    case 'stores':
      return storeReports(services);
  }
}

function unsupported({ op }: AdminRequest): never {
  throw invalidArgument('op', `this node does not support ${op}`);
}

function checkGroup(node: EndpointNode, group: number): void {
  if (node.routing().groups.has(group)) return;
  throw new FlotillaError('GroupNotFound', {
    message: `there is no group ${group} in this cluster, as far as this node knows`,
    details: { group },
  });
}

function memberReports(node: EndpointNode): MemberReport[] {
  return node.members.list().map(({ node: info, voterOf, learnerOf, leaderOf }) => ({
    id: info.id,
    name: info.name ?? '',
    addresses: info.addresses,
    state: info.state,
    incarnation: info.incarnation,
    voter: info.voter,
    spkiPins: info.spkiPins,
    voterOf,
    learnerOf,
    leaderOf,
  }));
}

function storeReports({ groups, watches }: LaneServices): StoreReport[] {
  const reports: StoreReport[] = [];
  for (const group of groups.groups().sort((a, b) => a - b)) {
    const stats = groups.machine(group)?.store.stats;
    if (stats === undefined) continue;
    const { revision, compactRevision, keys, historyVersions, bytes } = stats;
    reports.push({ group, revision, compactRevision, keys, historyVersions, bytes, watchers: watches.count(group) });
  }
  return reports;
}
