import { sum } from '@flotilla/bytes/internal';
import { groupsOf, type MoveReport, type NodeAnswer, type NodeReport } from '@flotilla/client/internal';
import { latestReport, reportsOf } from '@flotilla/node/internal/health';

/** The latest report among the nodes that report moves. */
export function newestReport(answers: readonly NodeAnswer[]): NodeReport | undefined {
  return latestReport(reportsOf(answers).filter(({ moves }) => moves !== undefined));
}

/** The groups that move now. */
export function movesOf(answers: readonly NodeAnswer[]): readonly MoveReport[] {
  return newestReport(answers)?.moves ?? [];
}

/** Estimates how many replicas must still move until placement is even. The rebalancer plans only a few at a time. */
export function movesLeft(answers: readonly NodeAnswer[], homes: readonly number[]): number {
  const voters = groupsOf(answers).flatMap((summary) => (summary.group === 0 ? [] : summary.voters));
  const share = Math.floor(voters.length / homes.length);
  const missing = homes.map((home) => Math.max(0, share - voters.filter((voter) => voter === home).length));
  return Math.max(movesOf(answers).length, sum(missing));
}

const STEPS_LEFT = { splitting: 4, starting: 3, copying: 2, leaving: 1 } as const;

/** Counts down the steps of a migration. Its group is the one with a single vShard that moves to the node. */
export function migrationSteps(node: number): (answers: readonly NodeAnswer[]) => number {
  let group: number | undefined;
  return (answers) => {
    const single = new Set(groupsOf(answers).flatMap((summary) => (summary.vshardCount === 1 ? [summary.group] : [])));
    const moves = movesOf(answers);
    group ??= moves.find((move) => single.has(move.group) && move.to.includes(node))?.group;
    return STEPS_LEFT[
      group === undefined ? 'splitting' : (moves.find((move) => move.group === group)?.phase ?? 'leaving')
    ];
  };
}
