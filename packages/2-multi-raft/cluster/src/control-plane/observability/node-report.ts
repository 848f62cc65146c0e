import { reasonOf } from '@flotilla/errors/internal';
import { isSettled, vshardCounts } from '@flotilla/routing/internal';
import type {
  GroupReport as WireGroupReport,
  MoveReport,
  NodeReport,
  OtherGroupReport,
  PeerReport,
} from '@flotilla/wire';
import type { GroupStatus, RoleName } from '../../host/group/group-status.js';
import { lifecycleDetail, type LifecyclePhase } from '../events/lifecycle.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import type { SplitFailure } from '../split/disk-forks.js';
import type { NodeLifecycle } from '../node/node-lifecycle.js';

export type { PeerReport };

/** One group as this node sees it. */
export interface GroupReport extends WireGroupReport {
  readonly role: RoleName;
}

/** The status of this node as plain JSON data. Works without a leader. */
export interface NodeStatus extends NodeReport {
  readonly lifecycle: LifecyclePhase;
  readonly groups: readonly GroupReport[];
}

/** The status of a node as plain data. */
export function nodeStatusOf(node: NodeLifecycle): NodeStatus {
  const { member, config } = node;
  const [metadata, lifecycle] = [node.view.state, node.state];
  const groups = member?.data.groups.statuses() ?? [];
  const reads = new Map(member?.data.groups.loads().map(({ group, readsTotal }) => [group, readsTotal]));
  const { copies = [], refusals = [], failedDeletions = [] } = member?.control.splits.diskReport() ?? {};
  return {
    id: node.nodeId,
    name: config.nodeName ?? '',
    incarnation: node.incarnation,
    clusterId: node.clusterId ?? null,
    addresses: node.addresses,
    labels: config.label,
    ...(config.leaderPreference.length === 0 ? {} : { leaderPreference: config.leaderPreference }),
    lifecycle: lifecycle.phase,
    lifecycleDetail: lifecycleDetail(lifecycle),
    storageProblem: storageProblemOf(node) ?? null,
    epoch: node.epoch.current(),
    hostEpoch: node.hostEpoch,
    metadataIndex: metadata.index,
    topologyVersion: metadata.topology.version,
    routingVersion: metadata.routing.version,
    replicationFactor: metadata.replicationFactor,
    clusterLevel: metadata.level,
    levelHeldBackBy: member?.levelHeldBackBy() ?? [],
    cordons: [...metadata.cordons].map(([id, reason]) => {
      const untilMs = metadata.cordonEnds.get(id);
      return { node: id, reason, ...(untilMs !== undefined && { untilMs }) };
    }),
    movesPaused: metadata.movesPaused,
    diskBytes: member?.control.rebalancer.diskBytes() ?? 0,
    replaceDeadAfterMs: config.rebalanceIntervalMs === 0 ? 0 : config.replaceDeadAfterMs,
    groups: groups.map((status) => {
      const trailing = member?.control.trailing.of(status.group);
      const shortage = member?.data.snapshotSizesOf(status.group).shortage;
      return {
        ...groupReport(status),
        readsTotal: reads.get(status.group) ?? 0,
        catchingUp: member?.control.catchUp.isPending(status.group) ?? true,
        ...(trailing === undefined ? {} : { trailing }),
        ...(shortage === undefined ? {} : { spaceShortage: shortage }),
      };
    }),
    peers: peerReports(node),
    otherGroups: otherGroupReports(node, groups),
    moves: moveReports(metadata),
    ...member?.control.rebalancer.troubles(),
    splits: metadata.splits.map(({ parent, child }) => ({ group: parent, child })),
    splitCopies: copies,
    splitRefusals: refusals.map(shownFailure),
    splitLeftovers: failedDeletions.map(shownFailure),
  };
}

function shownFailure({ group, error }: SplitFailure): NonNullable<NodeReport['splitRefusals']>[number] {
  return { group, code: error.code, reason: reasonOf(error) };
}

/** Why the loop stopped or the disk takes no more data; undefined while both work. */
export function storageProblemOf({ member }: NodeLifecycle): string | undefined {
  const data = member?.data;
  const hangs = data?.isSilent === true ? 'the disk does not complete a write' : undefined;
  return (data?.failure ?? data?.noRoom)?.message ?? hangs;
}

function groupReport(status: GroupStatus): GroupReport {
  return {
    group: status.group,
    role: status.role,
    leader: status.leader ?? 0,
    term: status.term,
    commitIndex: status.commitIndex,
    appliedIndex: status.appliedIndex,
    lag: status.commitIndex - status.appliedIndex,
    firstIndex: status.firstIndex,
    lastIndex: status.lastIndex,
    voters: status.members,
    learners: status.learners,
    vshardCount: status.vshardCount,
    incarnation: status.incarnation,
    quiescent: status.quiescent,
    stopped: status.stopped ?? null,
    ...(status.stuck && { stuck: true }),
  };
}

function otherGroupReports({ view, member }: NodeLifecycle, groups: readonly GroupStatus[]): OtherGroupReport[] {
  const { routing } = view.state;
  const held = new Set(groups.map(({ group }) => group));
  const counts = vshardCounts(routing);
  return [...routing.groups.values()]
    .filter(({ group }) => !held.has(group))
    .map(({ group, voters, learners }) => ({
      group,
      leader: member?.servingLeader(group) ?? 0,
      voters,
      learners,
      vshardCount: counts.get(group) ?? 0,
    }));
}

/** The other nodes, and the links to them. */
export function peerReports({ nodeId, view, links, member }: NodeLifecycle): PeerReport[] {
  const byNode = new Map(links.report().map((link) => [link.node, link]));
  return [...view.state.topology.nodes.values()]
    .filter((node) => node.id !== nodeId)
    .map((node) => {
      const link = byNode.get(node.id);
      const flow = links.flowOf(node.id);
      const alive = member?.peers.isAlive(node.id) ?? false;
      return {
        id: node.id,
        name: node.name ?? '',
        addresses: node.addresses,
        state: node.state,
        connected: link?.connected ?? false,
        alive,
        quotaExceeded: alive && member?.control.fullMembers.has(node.id) === true,
        roundTripMs: flow === undefined ? null : Math.round(flow.roundTripMs * 10) / 10,
        backlogBytes: flow === undefined ? null : flow.backlogBytes + (member?.data.heldBytesFor(node.id) ?? 0),
        address: link?.address ?? null,
        error: link?.error ?? null,
      };
    });
}

/** The groups that have not reached their targets. */
export function moveReports({ routing, targets, replicationFactor }: MetadataState): MoveReport[] {
  return [...targets.values()].flatMap((target): MoveReport[] => {
    const { group } = target;
    const actual = routing.groups.get(group);
    if (actual === undefined || isSettled({ table: routing, replicationFactor }, target)) return [];
    const from = actual.voters.filter((node) => !target.voters.includes(node));
    const to = target.voters.filter((node) => !actual.voters.includes(node));
    if (to.length === 0) return [{ group, from, to, phase: 'leaving' }];
    return [{ group, from, to, phase: to.every((node) => actual.learners.includes(node)) ? 'copying' : 'starting' }];
  });
}
