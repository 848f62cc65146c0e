import type { NodeReport } from '@flotilla/client';
import { latestReport } from './known-nodes.js';
import { groupList, type Problem, problem, timeText } from './problem.js';

type NameOf = (node: number) => string;

const PROBATIONS: Readonly<Record<string, string>> = {
  outages: 'comes and goes. It gets no leaders, and no replicas for balance, until it has stayed for another',
  'failed-replicas': 'has had a replica fail, and gets none for balance for another',
};

/** What keeps replicas from moving or catching up. Most of it is known only to the leader of group 0. */
export function moveProblems(reports: readonly NodeReport[], nameOf: NameOf): readonly Problem[] {
  const leader = latestReport(reports.filter(({ probations }) => probations !== undefined));
  const { stuckReplicas = [], probations = [], blockedRemovals = [] } = leader ?? {};
  const { stalledMoves = [], membersWithoutSpace = [] } = leader ?? {};
  const paused = 'moves are paused: nothing is repaired, balanced or split until "flotilla rebalance resume"';
  return [
    ...stuckProblems(stuckReplicas, nameOf),
    ...stalledProblems(stalledMoves),
    ...membersWithoutSpace.map(({ node, groups, reason }) =>
      problem('no_space_for_replicas', `${reason}. Give ${nameOf(node)} more space, or add a server`, {
        nodes: [node],
        groups,
      }),
    ),
    ...probations.map(({ node, reason, endsInMs }) => {
      const text = PROBATIONS[reason] ?? `is on probation (${reason}) for another`;
      return problem('node_on_probation', `${nameOf(node)} ${text} ${timeText(endsInMs)}`, { nodes: [node] });
    }),
    ...blockedRemovals.map(({ node, reason }) => problem('removal_blocked', reason, { nodes: [node] })),
    ...(latestReport(reports)?.movesPaused === true ? [problem('moves_paused', paused)] : []),
  ];
}

/** One problem for each reason, with the time of the oldest move. */
function stalledProblems(moves: NonNullable<NodeReport['stalledMoves']>): Problem[] {
  return [...Map.groupBy(moves, ({ reason }) => reason)].map(([reason, some]) => {
    const groups = some.map(({ group }) => group).sort((a, b) => a - b);
    const time = timeText(Math.max(...some.map(({ forMs }) => forMs)));
    return problem('move_stalled', `the move of ${groupList(groups)} has made no progress for ${time}: ${reason}`, {
      groups,
    });
  });
}

/** One problem for each node's stuck replicas, and one for those that were given up. The oldest gives the details. */
function stuckProblems(replicas: NonNullable<NodeReport['stuckReplicas']>, nameOf: NameOf): Problem[] {
  const alike = Map.groupBy(
    replicas.toSorted((a, b) => b.forMs - a.forMs),
    ({ node, retryInMs }) => `${node}/${retryInMs === null}`,
  );
  return [...alike.values()].flatMap((some) =>
    some.slice(0, 1).map(({ node, forMs, error, retryInMs }) => {
      const about = { nodes: [node], groups: some.map(({ group }) => group).sort((a, b) => a - b) };
      const copy = `the copy of ${groupList(about.groups)} to ${nameOf(node)}`;
      if (retryInMs === null)
        return problem('replica_stuck', `${copy} has made no progress for ${timeText(forMs)}: ${error}`, about);
      const pause = `is not tried there for another ${timeText(retryInMs)}`;
      return problem('move_failed', `${copy} failed ${timeText(forMs)} ago, and ${pause}: ${error}`, about);
    }),
  );
}
