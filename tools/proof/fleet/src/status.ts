import type { GroupReport, NodeReport } from '@flotilla/wire';
import { get, getIfUp } from './http.js';

/** What `/status` answers. */
export interface ServerStatus extends NodeReport {
  readonly pid: number;
}

/** The status of a server. Rejects if it does not answer. */
export async function statusAt(http: string, timeoutMs?: number): Promise<ServerStatus> {
  const { status, text } = await get(`${http}/status`, timeoutMs);
  if (status !== 200) throw new Error(`${http}/status answers ${status}: ${text}`);
  return JSON.parse(text) as ServerStatus;
}

/** The statuses of servers, in their order, without those that are down or still opening their data. */
export async function statusesAt(https: readonly string[]): Promise<ServerStatus[]> {
  const answers = await Promise.all(https.map(async (http) => await getIfUp(`${http}/status`)));
  return answers.flatMap((answer) =>
    answer === undefined || answer.status === 503 ? [] : [JSON.parse(answer.text) as ServerStatus],
  );
}

/** The leader of a group, and the group as that leader sees it. Undefined if none of the servers leads it. */
export function leaderOf(
  statuses: readonly ServerStatus[],
  group: number,
): { readonly status: ServerStatus; readonly view: GroupReport } | undefined {
  const found = statuses.flatMap((status) =>
    status.groups.filter((view) => view.group === group && view.role === 'leader').map((view) => ({ status, view })),
  );
  // A deposed leader may not know yet that it was deposed. Its term is lower.
  return found.toSorted((one, other) => other.view.term - one.view.term)[0];
}

/**
 * Returns undefined if all servers are ready, every group has a leader, and every data group has `voters` voters and no
 * learner. Otherwise, says what is missing.
 */
export function whyUnsettled(statuses: readonly ServerStatus[], groups: number, voters: number): string | undefined {
  for (const { name, lifecycle, lifecycleDetail } of statuses) {
    if (lifecycle !== 'ready') return `${name} is ${lifecycle} (${lifecycleDetail})`;
  }
  for (let group = 0; group <= groups; group++) {
    const view = leaderOf(statuses, group)?.view;
    if (view === undefined) return `group ${group} has no leader`;
    if (group > 0 && (view.voters.length !== voters || view.learners.length > 0)) {
      return `group ${group} has voters ${view.voters.join(' ')} and learners ${view.learners.join(' ')}`;
    }
  }
  return undefined;
}

/** Returns undefined if every voter runs and has applied all committed entries. Otherwise, names one that has not. */
export function whyBehind(statuses: readonly ServerStatus[], groups: number): string | undefined {
  for (let group = 0; group <= groups; group++) {
    const view = leaderOf(statuses, group)?.view;
    if (view === undefined) return `group ${group} has no leader`;
    for (const voter of view.voters) {
      const replica = statuses.find(({ id }) => id === voter)?.groups.find((one) => one.group === group);
      if (replica === undefined) return `no process is voter ${voter} of group ${group}`;
      if (replica.stopped !== null) return `group ${group} stopped on node ${voter}: ${replica.stopped}`;
      if (replica.appliedIndex !== view.commitIndex) {
        return `node ${voter} has applied ${replica.appliedIndex} of ${view.commitIndex} entries of group ${group}`;
      }
    }
  }
  return undefined;
}
