import type { FlotillaClient, RebalanceReport } from '@flotilla/client';
import { timedOut } from '@flotilla/errors/internal';
import { delay, withDeadline } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import { withProgress } from '../output/progress.js';
import { movesLeft, newestReport } from './moves.js';

const SWEEP_EVERY_MS = 1_000;
/** A single sweep fails when group 0 changes its leader. */
const FAILURES_MAX = 3;
/** A node may miss a sweep or two without being away. */
const BLOCKED_MAX = 3;
/** As long as `members remove` waits. */
const TIMEOUT_MS = 600_000;

/**
 * Sweeps until nothing moves and nothing is left to move, or sweeps keep failing or finding an obstacle. Resolves
 * to the last report, with the moves of all these sweeps.
 */
export async function untilEven(
  { admin }: FlotillaClient,
  { timeoutMs: ms = TIMEOUT_MS }: { readonly timeoutMs?: number },
): Promise<RebalanceReport> {
  const moves: RebalanceReport['moves'][number][] = [];
  let lastRemark = '';
  const expired = (): Error =>
    timedOut('rebalancing', ms, {
      message: `placement is not even after ${ms} ms${lastRemark}. The moves go on: see "flotilla top" and "flotilla rebalance log"`,
    });
  const work = withDeadline(systemRuntime, { ms, expired }, async (signal): Promise<RebalanceReport> => {
    const isAtRest = async (): Promise<boolean> => {
      const report = newestReport(await admin.statuses({ signal }));
      return report?.moves?.length === 0 && report.splits?.length === 0;
    };
    for (let failures = 0, blocked = 0; ;) {
      // A sweep also does nothing while earlier moves hold it back, so it only counts between two checks that found
      // nothing moving.
      const wasAtRest = await isAtRest();
      const report = await admin.rebalance({ signal });
      moves.push(...report.moves);
      failures = report.outcome === 'failed' ? failures + 1 : 0;
      blocked = report.placement === 'blocked' ? blocked + 1 : 0;
      lastRemark = report.remark === '' ? '' : ` (${report.remark})`;
      if (failures === FAILURES_MAX) return { ...report, moves };
      const isSettled = report.outcome === 'nothing' && (report.placement ?? 'settled') === 'settled';
      if (blocked === BLOCKED_MAX || (isSettled && wasAtRest && (await isAtRest()))) {
        return moves.length === 0 ? report : { ...report, outcome: 'moved', moves };
      }
      await delay(systemRuntime, SWEEP_EVERY_MS, signal);
    }
  });
  return await withProgress('moving replicas', work, async () => {
    const homes = (await admin.members.list()).filter(({ state }) => state === 'active').map(({ id }) => id);
    return movesLeft(await admin.statuses(), homes);
  });
}
