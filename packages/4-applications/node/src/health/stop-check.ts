import { groupsOf, type GroupSummary, type NodeAnswer } from '@flotilla/client/internal';
import { rolloutTotals } from '@flotilla/kv/internal/endpoint';
import { METADATA_GROUP } from '@flotilla/routing';
import { latestReport, reportsOf } from './known-nodes.js';
import { deploysIn } from './tenant-reports.js';
import { trailingReplicas } from './trailing-replicas.js';

/** A group that would stop serving. */
export interface EndangeredGroup {
  readonly group: number;
  /** The voters that would be left, and work and have caught up. */
  readonly left: readonly number[];
  /** The voters that a majority has. */
  readonly needed: number;
}

/**
 * The groups that would have no majority if these nodes stopped now. A voter that is behind or does not answer does not
 * count, and only a leader knows which have caught up. A group that moves must also keep a majority of its new voters.
 */
export function endangeredGroups(answers: readonly NodeAnswer[], stopping: ReadonlySet<number>): EndangeredGroup[] {
  const groups = groupsOf(answers);
  const behind = Map.groupBy(trailingReplicas(groups), ({ group }) => group);
  const reports = reportsOf(answers);
  // Its peers may still vouch for a server that has just died.
  const answered = new Set(reports.flatMap(({ id }) => (id === 0 ? [] : id)));
  const moves = new Map(latestReport(reports)?.moves?.map((move) => [move.group, move]));
  return groups.flatMap((summary): EndangeredGroup[] => {
    const { group, voters, liveVoters, leader } = summary;
    const { from = [], to = [] } = moves.get(group) ?? {};
    if (![...liveVoters, ...to].some((node) => stopping.has(node))) return [];
    const isCurrent = (node: number): boolean => behind.get(group)?.some((late) => late.node === node) !== true;
    const serving = answered.has(leader ?? 0) ? liveVoters.filter((node) => answered.has(node) && isCurrent(node)) : [];
    // A learner votes only once it has caught up.
    const arriving = to.filter((node) => !voters.includes(node));
    const after = [...voters.filter((voter) => !from.includes(voter)), ...arriving];
    const staying = [...serving, ...arriving].filter((node) => !stopping.has(node));
    return [voters, after].flatMap((members) => lackOfMajority(summary, members, staying)).slice(0, 1);
  });
}

/**
 * The groups that would lose their last voter that may run their calls, while a hold or a withdrawal is in force. A
 * group that has no such voter now is left out, since a restart is what mends it.
 */
export function groupsLeftWithoutRelease(answers: readonly NodeAnswer[], stopping: ReadonlySet<number>): number[] {
  const members = deploysIn(reportsOf(answers));
  const rollout = rolloutTotals(members);
  if (rollout === undefined) return [];
  const dataGroups = groupsOf(answers).filter(({ group }) => group !== METADATA_GROUP);
  return dataGroups.flatMap(({ group, liveVoters }) => {
    const isCanary = rollout.canaryGroups.includes(group);
    const able = members.filter(
      ({ node, release }) =>
        liveVoters.includes(node) &&
        release?.state === 'accepted' &&
        (release.standing === undefined || (release.standing === 'held' && isCanary)),
    );
    return able.length > 0 && able.every(({ node }) => stopping.has(node)) ? [group] : [];
  });
}

function lackOfMajority(
  { group }: GroupSummary,
  voters: readonly number[],
  staying: readonly number[],
): EndangeredGroup[] {
  const left = voters.filter((voter) => staying.includes(voter));
  const needed = Math.floor(voters.length / 2) + 1;
  return left.length >= needed ? [] : [{ group, left, needed }];
}
