import { groupsOf, type NodeAnswer, type NodeReport } from '@flotilla/client/internal';
import { backupProblems } from './backup-problems.js';
import { groupProblems } from './group-problems.js';
import { healingSteps } from './healing.js';
import { nodeNames, reportsOf, withoutRemoved } from './known-nodes.js';
import { labelProblems } from './label-problems.js';
import { machineProblems } from './machine-problems.js';
import { moveProblems } from './move-problems.js';
import { nodeProblems, releaseProblems } from './node-problems.js';
import type { Problem } from './problem.js';
import { rolloutProblems } from './rollout-problems.js';
import { splitProblems } from './split-problems.js';
import { tenantProblems } from './tenant-problems.js';
import { trailingProblems, trailingReplicas } from './trailing-replicas.js';

/** The health of a cluster. All commands, pages and metrics get it from `clusterHealth` or `ownHealth`. */
export interface ClusterHealth {
  /** The worst severity among the problems; `healthy` if there are only warnings. */
  readonly state: 'healthy' | 'degraded' | 'unavailable';
  /** The worst first. */
  readonly problems: readonly Problem[];
  /** What the cluster does by itself, and which replicas move. One printable line each. */
  readonly healing: readonly string[];
}

const WORST_FIRST = ['unavailable', 'degraded', 'warning'] as const;

/** The health of a cluster, from the answers of all its nodes. */
export function clusterHealth(answers: readonly NodeAnswer[]): ClusterHealth {
  return healthOf(answers, false);
}

/** The health of the cluster as one server sees it. */
export function ownHealth(report: NodeReport): ClusterHealth {
  return healthOf([{ reachable: true, endpoint: '', report }], true);
}

function healthOf(answers: readonly NodeAnswer[], isOwnView: boolean): ClusterHealth {
  const reports = reportsOf(withoutRemoved(answers));
  const groups = groupsOf(answers);
  const names = nodeNames(answers);
  const members = [...reports.map(({ id }) => id), ...groups.flatMap(({ voters }) => voters)];
  const nameOf = (node: number): string => {
    const name = names.get(node);
    if (name === undefined) return `node ${node}`;
    // A server that came back empty has the name of its former node.
    return members.some((other) => other !== node && names.get(other) === name) ? `${name} (node ${node})` : name;
  };
  const problems = [
    ...groupProblems(groups, reports, nameOf, { isOwnView, hasOldServers: answers.some(meetsOldServer) }),
    ...nodeProblems(answers, groups, nameOf),
    ...trailingProblems(trailingReplicas(groups), nameOf),
    ...moveProblems(reports, nameOf),
    ...splitProblems(reports),
    ...releaseProblems(reports, nameOf),
    ...labelProblems(groups, reports, nameOf),
    ...machineProblems(reports, nameOf),
    ...tenantProblems(reports, nameOf),
    ...rolloutProblems(reports, nameOf),
    ...backupProblems(reports, nameOf),
  ].sort((a, b) => WORST_FIRST.indexOf(a.severity) - WORST_FIRST.indexOf(b.severity));
  const worst = problems[0]?.severity ?? 'warning';
  return { state: worst === 'warning' ? 'healthy' : worst, problems, healing: healingSteps(answers) };
}

function meetsOldServer(answer: NodeAnswer): boolean {
  if (!answer.reachable) return answer.error.code === 'IncompatibleVersion';
  return answer.report.peers.some(({ error }) => error?.includes('IncompatibleVersion') === true);
}

/** A problem in one line. */
export function problemText({ severity, message }: Problem): string {
  return `${severity}: ${message}`;
}

/** Why a cluster is not healthy: its problems without the warnings, one line each. */
export function failures({ problems }: ClusterHealth): readonly string[] {
  return problems.filter(({ severity }) => severity !== 'warning').map(problemText);
}
