import { vshardCounts } from '@flotilla/routing';
import type { OtherGroupReport } from '@flotilla/wire';
import type { GroupLoad, GroupStatus } from '../../host/group/group-status.js';
import type { LifecycleState } from '../lifecycle/lifecycle-state.js';
import type { LinkReport } from '../../host/peers/peer-link.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { moveReports } from './move-reports.js';
import type { GroupReport, NodeStatus, PeerReport } from './node-status.js';

export interface NodeFacts {
  readonly id: number;
  readonly name: string;
  readonly incarnation: string;
  readonly clusterId: string | undefined;
  readonly addresses: readonly string[];
  readonly labels: readonly string[];
  readonly lifecycle: LifecycleState;
  readonly storageProblem: string | undefined;
  readonly epoch: number;
  readonly hostEpoch: number;
  readonly metadata: MetadataState;
  readonly groups: readonly GroupStatus[];
  readonly loads: readonly GroupLoad[];
  readonly leaderOf: (group: number) => number | undefined;
  readonly links: readonly LinkReport[];
  readonly isAlive: (node: number) => boolean;
  readonly isFull: (node: number) => boolean;
  readonly levelHeldBackBy: readonly number[];
}

/** The status of a node as plain data. */
export function nodeStatusOf(facts: NodeFacts): NodeStatus {
  const { metadata, lifecycle } = facts;
  const reads = new Map(facts.loads.map(({ group, readsTotal }) => [group, readsTotal]));
  return {
    id: facts.id,
    name: facts.name,
    incarnation: facts.incarnation,
    clusterId: facts.clusterId ?? null,
    addresses: facts.addresses,
    labels: facts.labels,
    lifecycle: lifecycle.phase,
    lifecycleDetail: lifecycleDetail(lifecycle),
    storageProblem: facts.storageProblem ?? null,
    epoch: facts.epoch,
    hostEpoch: facts.hostEpoch,
    metadataIndex: metadata.index,
    topologyVersion: metadata.topology.version,
    routingVersion: metadata.routing.version,
    replicationFactor: metadata.replicationFactor,
    clusterLevel: metadata.level,
    levelHeldBackBy: facts.levelHeldBackBy,
    groups: facts.groups.map((status) => ({ ...groupReport(status), readsTotal: reads.get(status.group) ?? 0 })),
    peers: peerReports(facts),
    otherGroups: otherGroupReports(facts),
    moves: moveReports(metadata),
    splits: metadata.splits.map(({ parent, child }) => ({ group: parent, child })),
  };
}

/** What belongs to a phase, as text: what is waited for, attempt, number of nodes, or reason; else empty. */
export function lifecycleDetail(state: LifecycleState): string {
  switch (state.phase) {
    case 'bootstrapping':
      return state.waitingFor ?? '';
    case 'joining':
      return `attempt ${state.attempt}${state.waitingFor === undefined ? '' : `: ${state.waitingFor}`}`;
    case 'ready':
      return `${state.nodes} nodes`;
    case 'failed':
      return state.reason;
    default:
      return '';
  }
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
  };
}

function otherGroupReports({ metadata: { routing }, groups, leaderOf }: NodeFacts): OtherGroupReport[] {
  const held = new Set(groups.map(({ group }) => group));
  const counts = vshardCounts(routing);
  return [...routing.groups.values()]
    .filter(({ group }) => !held.has(group))
    .map(({ group, voters, learners }) => ({
      group,
      leader: leaderOf(group) ?? 0,
      voters,
      learners,
      vshardCount: counts.get(group) ?? 0,
    }));
}

function peerReports({ id, metadata, links, isAlive, isFull }: NodeFacts): PeerReport[] {
  const byNode = new Map(links.map((link) => [link.node, link]));
  return [...metadata.topology.nodes.values()]
    .filter((node) => node.id !== id)
    .map((node) => {
      const link = byNode.get(node.id);
      return {
        id: node.id,
        name: node.name ?? '',
        addresses: node.addresses,
        state: node.state,
        connected: link?.connected ?? false,
        alive: isAlive(node.id),
        quotaExceeded: isAlive(node.id) && isFull(node.id),
        address: link?.address ?? null,
        error: link?.error ?? null,
      };
    });
}
