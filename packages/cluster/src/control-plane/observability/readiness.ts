import type { GroupStatus } from '../../host/group/group-status.js';
import { lifecycleDetail } from '../events/lifecycle.js';
import type { NodeLifecycle } from '../node/node-lifecycle.js';
import { storageProblemOf } from './node-report.js';

/** One named check of readiness, for `/readyz?verbose`. */
export interface ReadinessCheck {
  readonly name: 'lifecycle' | 'storage' | 'metadata' | 'leaders' | 'groups' | 'memory' | 'folder' | 'cluster';
  readonly ok: boolean;
  /** The node can serve, but needs an operator's attention. */
  readonly warning?: boolean;
  /** The finding, whether or not the check passed. */
  readonly detail: string;
}

/** Named checks; a node is ready to serve when all are ok. */
export function readinessChecks(node: NodeLifecycle): ReadinessCheck[] {
  const lifecycle = node.state;
  const failure = storageProblemOf(node);
  const metadataIndex = node.view.state.index;
  const groups = node.member?.data.groups.statuses() ?? [];
  const stopped = groups.filter((status) => status.stopped !== undefined);
  const leaderless = groups.filter(({ group }) => node.member?.servingLeader(group) === undefined);
  return [
    {
      name: 'lifecycle',
      ok: lifecycle.phase === 'ready',
      detail: `${lifecycle.phase} ${lifecycleDetail(lifecycle)}`.trim(),
    },
    { name: 'storage', ok: failure === undefined, detail: failure ?? 'writing' },
    { name: 'metadata', ok: metadataIndex > 0, detail: `known up to index ${metadataIndex} of group 0` },
    {
      name: 'groups',
      ok: stopped.length === 0,
      detail: stopped.length === 0 ? `${groups.length} running` : `stopped: ${groupList(stopped)}`,
    },
    {
      name: 'leaders',
      ok: leaderless.length === 0,
      detail: leaderless.length === 0 ? 'all groups on this node have one' : `none known for: ${groupList(leaderless)}`,
    },
  ];
}

function groupList(groups: readonly GroupStatus[]): string {
  return groups.map(({ group }) => group).join(', ');
}
