import { groupsOf, type GroupSummary, type NodeAnswer } from '@flotilla/client/internal';
import { printable } from '../log/printable.js';
import { idAndName, latestReport, nodeNames, reportsOf } from './known-nodes.js';
import { groupList, timeText } from './problem.js';
import { splitStepText, splitsUnderWay } from './splits-under-way.js';
import { unheardPeers } from './unheard-peers.js';

/** What the cluster does by itself about its problems, and which groups move or split. One printable line each. */
export function healingSteps(answers: readonly NodeAnswer[]): string[] {
  const reports = reportsOf(answers);
  const latest = latestReport(reports);
  if (latest?.replaceDeadAfterMs === undefined) return [];
  const names = nodeNames(answers);
  const named = (nodes: readonly number[]): string => nodes.map((node) => idAndName(node, names)).join(', ');
  const groups = groupsOf(answers);
  const { moves = [], cordons = [], movesPaused = false, replaceDeadAfterMs } = latest;
  const stopped = reports
    .filter((report) => report.groups.some((group) => typeof group.stopped === 'string'))
    .map(({ id }) => id);
  const leaving = (group: number): readonly number[] => moves.find((move) => move.group === group)?.from ?? [];
  const missing = groups
    .filter(hasMajority)
    .flatMap(({ group, voters, liveVoters }) =>
      voters.filter((id) => !liveVoters.includes(id) && !leaving(group).includes(id)),
    );
  const kept = cordons.flatMap(({ node, untilMs }) => (untilMs === undefined ? [] : node));
  const unheard = reports.flatMap(unheardPeers);
  const away = [...new Set(missing)]
    .filter((node) => !stopped.includes(node) && !kept.includes(node) && !unheard.includes(node))
    .sort((a, b) => a - b);
  const ways = Map.groupBy(moves, ({ from, to }) =>
    [...(from.length > 0 ? [`from ${named(from)}`] : []), ...(to.length > 0 ? [`to ${named(to)}`] : [])].join(' '),
  );
  return [
    ...stopped.map(
      (node) => `healing: ${named([node])} tries to reopen what has stopped, or to rebuild it from another replica`,
    ),
    ...(replaceDeadAfterMs === 0 || movesPaused ? [] : away).map(
      (node) =>
        `healing: after ${timeText(replaceDeadAfterMs)} without ${named([node])}, other servers get its replicas if they have room`,
    ),
    ...[...ways].map(([way, some]) => `moving: ${groupList(some.map(({ group }) => group))} ${way}`),
    ...splitsUnderWay(reports).map((split) => `splitting: group ${split.group}: ${splitStepText(split)}`),
  ].map(printable);
}

function hasMajority({ voters, liveVoters }: GroupSummary): boolean {
  return 2 * liveVoters.length > voters.length;
}
