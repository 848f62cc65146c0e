import type { OtherGroupReport } from '@flotilla/wire';
import type { GroupSummary, NodeAnswer, NodeReport } from './admin-api.js';

type Replica = GroupSummary['replicas'][number];

/**
 * All groups, ascending, from the result of `statuses`. That includes groups of which no replica answers. A group has a
 * leader if any node knows one, and that leader and a majority of the voters work.
 */
export function groupsOf(answers: readonly NodeAnswer[]): readonly GroupSummary[] {
  const reports = answers.flatMap((answer) => (answer.reachable ? [answer.report] : []));
  const replicas = new Map<number, Replica[]>();
  for (const report of reports.toSorted((a, b) => a.id - b.id)) {
    for (const group of report.groups) {
      const list = replicas.get(group.group) ?? [];
      replicas.set(group.group, list);
      list.push({ node: report.id, ...group });
    }
  }
  const others = otherGroups(reports);
  const isLive = livenessOf(reports);
  return [...new Set([...replicas.keys(), ...others.keys()])]
    .sort((a, b) => a - b)
    .map((group) => summary(group, replicas.get(group) ?? [], others.get(group), isLive));
}

/** The groups that nodes report without holding them. The node with the newest metadata wins. */
function otherGroups(reports: readonly NodeReport[]): ReadonlyMap<number, OtherGroupReport> {
  const groups = new Map<number, OtherGroupReport>();
  for (const { otherGroups: known = [], splits = [] } of reports.toSorted(
    (a, b) => a.metadataIndex - b.metadataIndex,
  )) {
    for (const other of known) {
      // The child of a split is listed before any node opens it.
      if (splits.some(({ child }) => child === other.group)) continue;
      groups.set(other.group, { ...other, leader: other.leader || (groups.get(other.group)?.leader ?? 0) });
    }
  }
  return groups;
}

type Liveness = (node: number, replicas: readonly Replica[]) => boolean;

/** A node that does not answer may only be out of this client's reach, so its peers are believed. */
function livenessOf(reports: readonly NodeReport[]): Liveness {
  const answered = new Map(reports.map((report) => [report.id, report]));
  const peers = reports.flatMap((report) => report.peers);
  const heard = new Set(peers.filter((peer) => peer.alive ?? peer.connected).map(({ id }) => id));
  return (node, replicas) => {
    const report = answered.get(node);
    if (report === undefined) return heard.has(node);
    if (report.lifecycle === 'failed' || typeof report.storageProblem === 'string') return false;
    return replicas.some((replica) => replica.node === node && typeof replica.stopped !== 'string');
  };
}

/** The members come from the replica that has applied the most. */
function summary(
  group: number,
  replicas: readonly Replica[],
  other: OtherGroupReport | undefined,
  isLive: Liveness,
): GroupSummary {
  const [newest = other] = replicas.toSorted((a, b) => b.appliedIndex - a.appliedIndex);
  const { voters = [], learners = [], vshardCount = 0 } = newest ?? {};
  const liveVoters = voters.filter((voter) => isLive(voter, replicas));
  const leader = replicas.length === 0 ? (other?.leader ?? 0) : leaderOf(replicas);
  return {
    group,
    leader: isLive(leader, replicas) && liveVoters.length > voters.length / 2 ? leader : undefined,
    term: Math.max(0, ...replicas.map(({ term }) => term)),
    voters,
    liveVoters,
    learners,
    vshardCount,
    replicas,
  };
}

/** The leader of the highest term; 0 if there is none, or if it says itself that it has stepped down. */
function leaderOf(replicas: readonly Replica[]): number {
  const [known] = replicas.filter(({ leader }) => leader !== 0).sort((a, b) => b.term - a.term);
  if (known === undefined) return 0;
  const own = replicas.find(({ node }) => node === known.leader);
  // It may have answered just before it won.
  const isEarlier = own === undefined || own.term < known.term || (own.term === known.term && own.role === 'candidate');
  return isEarlier || own.leader === known.leader ? known.leader : 0;
}
