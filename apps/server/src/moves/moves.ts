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
