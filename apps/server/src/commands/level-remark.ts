import type { NodeAnswer } from '@flotilla/client';

/**
 * Names the nodes that hold back the cluster level. Undefined if there are none, or group 0's leader does not answer.
 */
export function levelRemark(answers: readonly NodeAnswer[], names: ReadonlyMap<number, string>): string | undefined {
  const reports = answers.flatMap((answer) => (answer.reachable ? [answer.report] : []));
  const leader = reports.find(({ groups }) => groups.some(({ group, role }) => group === 0 && role === 'leader'));
  const { clusterLevel, levelHeldBackBy = [] } = leader ?? {};
  if (clusterLevel === undefined || levelHeldBackBy.length === 0) return undefined;
  const nodes = levelHeldBackBy.map((id) => names.get(id) ?? `node ${id}`).join(', ');
  return `cluster level ${clusterLevel}, held back by ${nodes}: offline, or running an earlier release`;
}
