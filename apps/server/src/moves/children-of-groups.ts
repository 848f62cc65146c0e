import type { NodeReport } from '@flotilla/client';

/** Some groups, followed by those that were split from them, as far as the replicas in these reports tell. */
export function withChildren(groups: readonly number[], reports: readonly Pick<NodeReport, 'groups'>[]): number[] {
  const all = new Set(groups);
  // The incarnation of a child is the id of its parent, which is lower than its own.
  for (const { group, incarnation } of reports.flatMap((report) => report.groups).toSorted((a, b) => a.group - b.group))
    if (all.has(incarnation)) all.add(group);
  return [...all];
}
