import type { GroupSummary, NodeReport } from '@flotilla/client';
import { METADATA_GROUP, METADATA_VOTERS_MAX } from '@flotilla/routing/internal';
import { latestReport } from './known-nodes.js';
import { groupList, type Problem, problem, type ProblemKind } from './problem.js';

/** A recovery beside them would make a second cluster. */
const OLD_SERVERS_ADVICE =
  'Servers of an incompatible release are running, and may still serve. Go back to their release, or stop all servers and upgrade them together';

/**
 * Groups that do not serve, or that have fewer working voters than they should.
 *
 * @param hasOldServers Whether a server has answered, and was refused for its release
 */
export function groupProblems(
  groups: readonly GroupSummary[],
  reports: readonly NodeReport[],
  nameOf: (node: number) => string,
  hasOldServers: boolean,
): readonly Problem[] {
  const latest = latestReport(reports);
  if (latest === undefined || groups.length === 0) return [problem('no_cluster', 'no server of a cluster answers')];
  const about = (kind: ProblemKind, some: readonly GroupSummary[], text: (list: string) => string): Problem[] => {
    const ids = some.map(({ group }) => group);
    return ids.length === 0 ? [] : [problem(kind, text(groupList(ids)), { groups: ids, nodes: missingVoters(some) })];
  };
  const lost = groups.filter((group) => spareVoters(group) < 0);
  // The data of a stopped replica is still there, and a repair would throw it away.
  const broken = lost.filter((group) => spareVoters(group) + stoppedVoters(group) >= 0);
  const gone = lost.filter((group) => !broken.includes(group));
  const electing = groups.filter((group) => spareVoters(group) >= 0 && group.leader === undefined);
  const incomplete = groups.filter((group) => spareVoters(group) >= 0 && group.liveVoters.length < group.voters.length);
  const { replicationFactor } = latest;
  const small = groups.filter(
    ({ group, voters }) =>
      voters.length < (group === METADATA_GROUP ? Math.min(replicationFactor, METADATA_VOTERS_MAX) : replicationFactor),
  );
  const isAlone = latest.peers.every(({ state }) => state === 'decommissioned' || state === 'learner');
  return [
    ...about(
      'no_quorum',
      gone,
      (list) =>
        `no majority in ${list}: ${consequence(gone)} until enough of these voters are back: ` +
        `${missingVoters(gone).map(nameOf).join(', ')}. ${hasOldServers ? OLD_SERVERS_ADVICE : `If they are gone for good, see ${repairCommand(gone)}`}`,
    ),
    ...about(
      'no_quorum',
      broken,
      (list) =>
        `no majority in ${list}, since errors have stopped replicas: ${consequence(broken)} until the cause is ` +
        'mended. If all stopped at the same command, deploy code that can apply it',
    ),
    ...about(
      'no_leader',
      electing,
      (list) => `no leader is known for ${list}: ${consequence(electing)} for an election`,
    ),
    ...about(
      'voters_missing',
      incomplete.filter((group) => spareVoters(group) === 0),
      (list) => `voters are missing: if one more server fails, ${list} will stop serving`,
    ),
    ...about(
      'voters_missing',
      incomplete.filter((group) => spareVoters(group) > 0),
      (list) => `voters are missing in ${list}`,
    ),
    ...(isAlone
      ? about(
          'single_server',
          small,
          () => `one server holds the only copy; the replication factor is ${replicationFactor}`,
        )
      : about(
          'too_few_replicas',
          small,
          (list) => `fewer voters than the replication factor ${replicationFactor} in ${list}`,
        )),
  ];
}

/** How many more voters may fail; negative without a majority. */
function spareVoters({ voters, liveVoters }: GroupSummary): number {
  return liveVoters.length - (Math.floor(voters.length / 2) + 1);
}

function stoppedVoters({ voters, replicas }: GroupSummary): number {
  return replicas.filter(({ node, stopped }) => voters.includes(node) && typeof stopped === 'string').length;
}

function missingVoters(groups: readonly GroupSummary[]): number[] {
  const missing = groups.flatMap(({ voters, liveVoters }) => voters.filter((voter) => !liveVoters.includes(voter)));
  return [...new Set(missing)].sort((a, b) => a - b);
}

function consequence(groups: readonly GroupSummary[]): string {
  const hasData = groups.some(({ group }) => group !== METADATA_GROUP);
  return hasData ? 'writes and linearizable reads wait' : 'joins, moves and splits wait';
}

/** A repair is decided by group 0. */
function repairCommand(lost: readonly GroupSummary[]): string {
  const canRepair = lost.every(({ group }) => group !== METADATA_GROUP);
  return `"flotilla ${canRepair ? 'repair' : 'recover'} --help"`;
}
