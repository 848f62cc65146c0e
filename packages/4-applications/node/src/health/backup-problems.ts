import type { BackupsReport, DroppedBackups } from '@flotilla/backups/internal';
import type { NodeReport } from '@flotilla/client';
import { type Problem, problem, timeText } from './problem.js';

/** The last point is overdue after three intervals. Short intervals get this margin instead (ms). */
const MARGIN_MS = 120_000;
const DAY_MS = 86_400_000;

/** The automatic backups of a cluster, from the reports of its members. */
export interface BackupStanding extends Pick<
  BackupsReport,
  'to' | 'cluster' | 'everyMs' | 'isEncrypted' | 'lastGoodMs' | 'erasedWithinMs'
> {
  /**
   * The age of the last complete point. Before the first one, it is the longest time that a member has been running.
   */
  readonly ageMs: number;
  /** The member that writes them now; null if none of those that answered does. */
  readonly writer: number | null;
}

type Reported = BackupsReport & { readonly node: number; readonly uptimeMs: number };

/** Undefined if no member has the option. */
export function backupStanding(reports: readonly NodeReport[]): BackupStanding | undefined {
  const all = reportedIn(reports);
  const newest = all
    .toSorted(
      (one, other) => (one.lastGoodMs ?? 0) - (other.lastGoodMs ?? 0) || Number(one.isWriter) - Number(other.isWriter),
    )
    .at(-1);
  if (newest === undefined) return undefined;
  const { to, cluster, everyMs, isEncrypted, lastGoodMs } = newest;
  // The clock of one member may be wrong.
  const nowMs = all.map(({ clockMs }) => clockMs).sort((a, b) => a - b)[Math.floor(all.length / 2)] as number;
  return {
    to,
    cluster,
    everyMs,
    isEncrypted,
    lastGoodMs,
    ageMs: lastGoodMs === null ? Math.max(...all.map(({ uptimeMs }) => uptimeMs)) : Math.max(0, nowMs - lastGoodMs),
    writer: all.find(({ isWriter }) => isWriter)?.node ?? null,
    erasedWithinMs: Math.max(...all.map(({ erasedWithinMs }) => erasedWithinMs)),
  };
}

export function backupProblems(reports: readonly NodeReport[], nameOf: (node: number) => string): Problem[] {
  const standing = backupStanding(reports);
  if (standing === undefined) return droppedProblems(reports);
  const { lastGoodMs, ageMs, everyMs } = standing;
  const all = reportedIn(reports);
  const age = lastGoodMs === null ? 'there is no good point yet' : `the last good point is ${timeText(ageMs)} old`;
  const problems: Problem[] = [];
  // A member learns of the point that ends its failure only after a while.
  const current = all.filter((each) => each.lastGoodMs === lastGoodMs);
  for (const [failure, members] of Map.groupBy(current, (each) => each.failure)) {
    const nodes = members.map(({ node }) => node);
    if (failure !== null) problems.push(problem('backup_failing', `backups fail, and ${age}: ${failure}`, { nodes }));
  }
  if (ageMs > everyMs + Math.max(2 * everyMs, MARGIN_MS))
    problems.push(problem('backup_overdue', `${age}, although backups should run every ${timeText(everyMs)}`));
  // The other members hear of these only after a while.
  const { damage, pruneFailure } = all.find(({ isWriter }) => isWriter) ?? current[0] ?? {};
  if (typeof damage === 'string') {
    const days = Math.ceil(standing.erasedWithinMs / DAY_MS);
    const advice = `A lifecycle rule must neither delete nor archive objects that are younger than ${days} days`;
    problems.push(problem('backup_damaged', `in ${standing.to}, ${damage}. ${advice}`));
  }
  if (typeof pruneFailure === 'string')
    problems.push(problem('backup_not_pruned', `outdated backups cannot be deleted: ${pruneFailure}`));
  for (const { node, unreadable } of all) {
    const message = `${nameOf(node)} cannot read the backups: ${unreadable}. All members need the same bucket, or a folder that they share`;
    if (unreadable !== null) problems.push(problem('backup_not_shared', message, { nodes: [node] }));
  }
  const byKey = [...Map.groupBy(all, ({ keyId }) => keyId).values()].sort((one, other) => other.length - one.length);
  const nodes = byKey.slice(1).flatMap((members) => members.map(({ node }) => node));
  const differs = `the encryption key of ${nodes.map(nameOf).join(' and ')} is missing, or differs from that of the other members`;
  if (nodes.length > 0) problems.push(problem('backup_not_shared', differs, { nodes }));
  return problems;
}

function droppedProblems(reports: readonly NodeReport[]): Problem[] {
  const [dropped] = reports.flatMap((report) => (report['droppedBackups'] as DroppedBackups | undefined) ?? []);
  if (dropped === undefined) return [];
  const last = `${new Date(dropped.lastPointMs).toJSON()}${dropped.to === null ? '' : `, in ${dropped.to}`}`;
  const advice =
    'Give the setting backupTo, or the option backups, again. If that is intended, run flotilla backup off';
  return [problem('backup_dropped', `no member takes backups any more. The last point is from ${last}. ${advice}`)];
}

function reportedIn(reports: readonly NodeReport[]): Reported[] {
  return reports.flatMap((report) => {
    const backups = report['backups'] as BackupsReport | undefined;
    return backups === undefined ? [] : [{ ...backups, node: report.id, uptimeMs: report['uptimeMs'] as number }];
  });
}
