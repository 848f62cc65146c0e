import type { FlotillaClient, MemberReport } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { reportsOf } from '@flotilla/node/internal/health';
import { warn } from '../output/print.js';
import { withProgress } from '../output/progress.js';

const CHECK_EVERY_MS = 5_000;
const REFUSAL_EVERY_MS = 100;

/** Waits for a removal. Shows how many replicas are left, and prints once each reason why the removal cannot end. */
export async function withRemovalProgress(
  client: FlotillaClient,
  title: string,
  { id: leaving, spkiPins }: MemberReport,
  work: Promise<void>,
): Promise<void> {
  const { admin } = client;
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
  // A command with the certificate of the leaving node may get no answer: the end of the removal shuts it out.
  const shutOut = Promise.withResolvers<void>();
  const refusals = setInterval(() => {
    const reason = client.waitingFor;
    if (isFlotillaError(reason, 'Unauthorized') && spkiPins.includes(reason.details.revoked ?? '')) shutOut.resolve();
  }, REFUSAL_EVERY_MS);
  try {
    await withProgress(title, Promise.race([work, shutOut.promise]), async () => {
      const member = (await admin.members.list()).find(({ id }) => id === leaving);
      return (member?.voterOf.length ?? 0) + (member?.learnerOf.length ?? 0);
    });
  } finally {
    clearInterval(timer);
    clearInterval(refusals);
  }
}
