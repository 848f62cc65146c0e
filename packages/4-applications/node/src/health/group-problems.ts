import type { GroupSummary, NodeReport } from '@flotilla/client';
import { METADATA_GROUP, METADATA_VOTERS_MAX } from '@flotilla/routing/internal';
import { ADVICE } from './advice.js';
import { latestReport } from './known-nodes.js';
import { groupList, type Problem, problem } from './problem.js';
import type { ProblemKind } from './problem-kinds.js';
import { hasJustStarted, unheardPeers } from './unheard-peers.js';

/** A recovery beside them would make a second cluster. */
const OLD_SERVERS_ADVICE =
  'Servers of an incompatible release are running, and may still serve. Go back to their release, or stop all servers and upgrade them together.';
const STOPPED_ADVICE =
  'Mend the cause, and the replicas reopen by themselves. If all stopped at the same command, deploy code that can apply it.';

/** How the reports came about. */
export interface Survey {
  /** Whether only one server was asked. It cannot tell whether the others are down, or whether it is cut off. */
  readonly isOwnView: boolean;
  /** Whether a server has answered, and was refused for its release. */
  readonly hasOldServers: boolean;
}

/** Groups that do not serve, or that have fewer working voters than they should. */
export function groupProblems(
  groups: readonly GroupSummary[],
  reports: readonly NodeReport[],
  nameOf: (node: number) => string,
  { isOwnView, hasOldServers }: Survey,
): readonly Problem[] {
  const latest = latestReport(reports);
  // Its own problem, that it is not ready, says all that such a server knows.
  if (isOwnView && (latest?.lifecycle === 'starting' || latest?.lifecycle === 'restarting')) return [];
  if (latest === undefined || groups.length === 0)
    return [
      problem('no_cluster', isOwnView ? 'this server knows no group of a cluster' : 'no server of a cluster answers'),
    ];
  const about = (
    kind: ProblemKind,
    some: readonly GroupSummary[],
    text: (list: string) => string,
    advice = ADVICE[kind],
  ): Problem[] => {
    const ids = some.map(({ group }) => group);
    return ids.length === 0
      ? []
      : [problem(kind, text(groupList(ids)), { groups: ids, nodes: missingVoters(some), advice })];
  };
  // While a server replays its log, its groups have the members of an earlier time.
  const opening = isOwnView && hasJustStarted(latest) ? groups.filter((group) => isOpening(group, latest.id)) : [];
  const unheard = isOwnView ? unheardPeers(latest) : [];
  const judged = groups.filter((group) => !opening.includes(group) && !group.voters.some((id) => unheard.includes(id)));
  const lost = judged.filter((group) => spareVoters(group) < 0);
  // The data of a stopped replica is still there, and a repair would throw it away.
  const broken = lost.filter((group) => spareVoters(group) + stoppedVoters(group) >= 0);
  const gone = lost.filter((group) => !broken.includes(group));
  const electing = judged.filter((group) => spareVoters(group) >= 0 && group.leader === undefined);
  const incomplete = judged.filter((group) => spareVoters(group) >= 0 && group.liveVoters.length < group.voters.length);
  const { replicationFactor } = latest;
  const small = judged.filter(
    ({ group, voters }) =>
      voters.length < (group === METADATA_GROUP ? Math.min(replicationFactor, METADATA_VOTERS_MAX) : replicationFactor),
  );
  const missing = missingVoters(gone).map(nameOf).join(', ');
  const isAlone = latest.peers.every(({ state }) => state === 'decommissioned' || state === 'learner');
  return [
    ...(isOwnView
      ? about(
          'no_quorum',
          gone,
          (list) => `this server reaches no majority of ${list}; it misses these voters: ${missing}`,
        )
      : about(
          'no_quorum',
          gone,
          (list) => `no majority in ${list}: ${consequence(gone)} until enough of these voters are back: ${missing}`,
          hasOldServers
            ? OLD_SERVERS_ADVICE
            : `Start these servers, or mend the network to them. Only if they are gone for good, see ${repairCommand(gone)}.`,
        )),
    ...about(
      'no_quorum',
      broken,
      (list) => `no majority in ${list}, since errors have stopped replicas: ${consequence(broken)}`,
      STOPPED_ADVICE,
    ),
    ...about('connecting', opening, (list) => `this server has just started, and has not caught up with ${list} yet`),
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

/** Whether a node has not caught up with a group since its start, by its own report. */
function isOpening(group: GroupSummary, node: number): boolean {
  const [own] = group.replicas;
  if (own !== undefined) return own.catchingUp === true && typeof own.stopped !== 'string';
  return group.voters.includes(node) || (group.leader === undefined && spareVoters(group) >= 0);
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
