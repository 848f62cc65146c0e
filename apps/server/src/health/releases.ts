import type { NodeReport } from '@flotilla/client';
import { METADATA_GROUP } from '@flotilla/routing';
import { type Problem, problem } from './problem.js';

/** The release that a server runs; undefined for a node that is not a server. */
export function releaseOf({ version, clusterLevel }: NodeReport): string | undefined {
  if (typeof version !== 'string') return undefined;
  // Release 0.2.0 calls itself 0.1.0. Only it reports a cluster level.
  return version === '0.1.0' && clusterLevel !== undefined ? '0.2.0' : version;
}

/** Servers that run an earlier release than others, and nodes that keep the cluster from its next level. */
export function releaseProblems(reports: readonly NodeReport[], nameOf: (node: number) => string): readonly Problem[] {
  const byRelease = Map.groupBy(reports, (report) => releaseOf(report) ?? '');
  byRelease.delete('');
  const [newest, ...earlier] = [...byRelease.keys()].sort((a, b) => b.localeCompare(a, 'en', { numeric: true }));
  const problems = earlier.map((release) => {
    const nodes = (byRelease.get(release) ?? []).map(({ id }) => id);
    const message = `release ${release}, earlier than ${newest}, still runs on ${nodes.map(nameOf).join(', ')}`;
    return problem('release', message, { nodes });
  });
  const leader = reports.find(({ groups }) =>
    groups.some(({ group, role }) => group === METADATA_GROUP && role === 'leader'),
  );
  const { clusterLevel, levelHeldBackBy: nodes = [] } = leader ?? {};
  if (nodes.every((node) => problems.some((known) => known.nodes.includes(node)))) return problems;
  const names = nodes.map(nameOf).join(', ');
  const message = `cluster level ${clusterLevel}, held back by ${names}: offline, or running an earlier release`;
  return [...problems, problem('release', message, { nodes })];
}
