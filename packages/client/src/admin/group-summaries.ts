import type { NodeAnswer } from './admin-face.js';
import type { GroupReport, GroupSummary, NodeReport } from './node-report.js';

/** All groups, from what `statuses` gave: a leader is known where any node knows it. */
export function groupsOf(answers: readonly NodeAnswer[]): readonly GroupSummary[] {
  return groupSummaries(answers.flatMap((answer) => (answer.reachable ? [answer.report] : [])));
}

/**
 * Merges the nodes' reports per group. The leader comes from the highest term, the members from the replica that has
 * applied the most.
 */
function groupSummaries(reports: readonly NodeReport[]): GroupSummary[] {
  const replicas = new Map<number, ({ readonly node: number } & GroupReport)[]>();
  for (const report of reports) {
    for (const group of report.groups) {
      const list = replicas.get(group.group);
      if (list === undefined) replicas.set(group.group, [{ node: report.id, ...group }]);
      else list.push({ node: report.id, ...group });
    }
  }
  return [...replicas].sort(([a], [b]) => a - b).map(([group, list]) => summary(group, list));
}

function summary(group: number, replicas: ({ readonly node: number } & GroupReport)[]): GroupSummary {
  replicas.sort((a, b) => a.node - b.node);
  let newest: GroupReport | undefined;
  let leader = 0;
  let leaderTerm = 0;
  let term = 0;
  for (const replica of replicas) {
    if (newest === undefined || replica.appliedIndex > newest.appliedIndex) newest = replica;
    term = Math.max(term, replica.term);
    if (replica.leader !== 0 && replica.term > leaderTerm) {
      leader = replica.leader;
      leaderTerm = replica.term;
    }
  }
  return {
    group,
    leader: leader === 0 ? undefined : leader,
    term,
    voters: newest?.voters ?? [],
    learners: newest?.learners ?? [],
    vshardCount: newest?.vshardCount ?? 0,
    replicas,
  };
}
