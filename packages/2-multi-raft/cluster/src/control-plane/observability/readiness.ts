import type { GroupStatus } from '../../host/group/group-status.js';
import { lifecycleDetail } from '../events/lifecycle.js';
import type { ClusterMember } from '../node/cluster-member.js';
import type { NodeLifecycle } from '../node/node-lifecycle.js';
import { storageProblemOf } from './node-report.js';

/** Groups whose progress a check spells out. */
const LISTED_MAX = 10;

/** One named check of readiness, for `/readyz?verbose`. */
export interface ReadinessCheck {
  readonly name:
    | 'lifecycle'
    | 'storage'
    | 'metadata'
    | 'leaders'
    | 'groups'
    | 'replicas'
    | 'memory'
    | 'folder'
    | 'certificate'
    | 'release'
    | 'cluster';
  readonly ok: boolean;
  /** The node can serve, but needs an operator's attention. */
  readonly warning?: boolean;
  /** The finding, whether or not the check passed. */
  readonly detail: string;
}

/** Whether a server should get requests, and why. It is plain data, which a health route can return as JSON. */
export interface Readiness {
  /**
   * True if all checks are ok. It is false until the server has caught up, and from the moment that it stops or fails.
   */
  readonly ready: boolean;
  readonly checks: readonly ReadinessCheck[];
}

/** Named checks; a node is ready to serve when all are ok. */
export function readinessChecks(node: NodeLifecycle): ReadinessCheck[] {
  const lifecycle = node.state;
  const failure = storageProblemOf(node);
  const metadataIndex = node.view.state.index;
  const groups = node.member?.data.groups.statuses() ?? [];
  const stopped = groups.filter((status) => status.stopped !== undefined);
  const stuck = groups.filter((status) => status.stuck);
  const running = stuck.length === 0 ? `${groups.length} running` : `the state machine is stuck: ${groupList(stuck)}`;
  const leaderless = groups.filter(({ group }) => node.member?.servingLeader(group) === undefined);
  // Until it has caught up, a node is not in service, and has no reason to sit out an election.
  const isDown = ({ group }: GroupStatus): boolean =>
    node.member?.control.catchUp.isDone !== true || node.member.leaderless.isDown(group);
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
      ok: stopped.length + stuck.length === 0,
      detail: stopped.length === 0 ? running : `stopped: ${groupList(stopped)}`,
    },
    {
      name: 'leaders',
      ok: !leaderless.some(isDown),
      detail: leaderless.length === 0 ? 'all groups on this node have one' : noLeaders(leaderless, node.folder.problem),
    },
    replicasCheck(node.member, groups),
  ];
}

function replicasCheck(member: ClusterMember | undefined, groups: readonly GroupStatus[]): ReadinessCheck {
  if (member === undefined) return { name: 'replicas', ok: false, detail: 'not open yet' };
  const { catchUp, thirdPlaces } = member.control;
  const copied = groups.filter(
    ({ group, members }) => members.includes(member.peers.nodeId) && member.data.groups.set.get(group)?.copied,
  );
  if (copied.length > 0)
    return {
      name: 'replicas',
      ok: false,
      detail: `its folder is a copy, so it does not vote in: ${groupList(copied)}`,
    };
  if (catchUp.isDone) return { name: 'replicas', ok: true, detail: 'caught up after the start' };
  const pending = groups.filter(({ group }) => catchUp.isPending(group));
  const listed = pending.slice(0, LISTED_MAX).map(({ group, appliedIndex }) => {
    const target = member.data.groups.set.get(group)?.requests.reads.awaitedIndex;
    return `group ${group} ${target === undefined ? 'waits for its leader' : `at entry ${appliedIndex} of ${target}`}`;
  });
  if (pending.length > LISTED_MAX) listed.push(`and ${pending.length - LISTED_MAX} more`);
  const lacking = thirdPlaces.groups.length;
  if (lacking > 0) listed.push(`${lacking} of the groups still need this server as their third voter`);
  return {
    name: 'replicas',
    ok: false,
    detail: listed.length === 0 ? 'catching up' : `catching up: ${listed.join(', ')}`,
  };
}

function noLeaders(groups: readonly GroupStatus[], cause: string | undefined): string {
  return `none known for: ${groupList(groups)}${cause === undefined ? '' : `, since ${cause}`}`;
}

function groupList(groups: readonly GroupStatus[]): string {
  return groups.map(({ group }) => group).join(', ');
}
