import type { FlotillaClient } from '@flotilla/client';
import { reportsOf } from '@flotilla/node/internal/health';
import { warn } from '../output/print.js';
import { withProgress } from '../output/progress.js';

const CHECK_EVERY_MS = 5_000;

/** Waits for a removal. Shows how many replicas are left, and prints once each reason why the removal cannot end. */
export async function withRemovalProgress(
  { admin }: FlotillaClient,
  title: string,
  leaving: number,
  work: Promise<void>,
): Promise<void> {
  const printed = new Set<string>();
  const printObstacles = async (): Promise<void> => {
    // Best effort: after a failure, the next check tries again.
    const reports = reportsOf(await admin.statuses().catch(() => []));
    for (const { node, reason } of reports.flatMap(({ blockedRemovals = [] }) => blockedRemovals)) {
      if (node !== leaving || printed.has(reason)) continue;
      printed.add(reason);
      warn(reason);
    }
  };
  const timer = setInterval(() => void printObstacles(), CHECK_EVERY_MS);
  try {
    await withProgress(title, work, async () => {
      const member = (await admin.members.list()).find(({ id }) => id === leaving);
      return (member?.voterOf.length ?? 0) + (member?.learnerOf.length ?? 0);
    });
  } finally {
    clearInterval(timer);
  }
}
