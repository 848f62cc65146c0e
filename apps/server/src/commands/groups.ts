import { groupsOf, type GroupSummary } from '@flotilla/client/internal';
import { clusterHealth, failures, idAndName, nodeNames, reportsOf } from '@flotilla/node/internal/health';
import type { Command } from 'commander';
import { clusterCommand, type ConnectionOptions } from '../cli/command-options.js';
import { withClient } from '../cli/connection.js';
import { errorLine, json } from '../output/print.js';
import { type Cell, NO_LEADER, printTable } from '../output/table.js';
import { groupJson } from './status.js';

export function groupsCommand(): Command {
  return clusterCommand('groups', 'show all groups').action(async (options: ConnectionOptions) => {
    const answers = await withClient(options, ({ admin }) => admin.statuses());
    const [first] = answers;
    if (first?.reachable === false && reportsOf(answers).length === 0) throw first.error;
    const groups = groupsOf(answers);
    if (options.json === true) return json(groups.map(groupJson));
    const names = nodeNames(answers);
    const rows = groups.map((group) => groupRow(group, names));
    printTable(['GROUP', 'LEADER', 'TERM', 'COMMIT', 'VSHARDS', 'VOTERS', 'LEARNERS', 'TRAILS BY'], rows);
    // Standard output is only the table.
    for (const text of failures(clusterHealth(answers))) errorLine(text);
  });
}

function groupRow(summary: GroupSummary, names: ReadonlyMap<number, string>): Cell[] {
  const { group, leader, term, vshardCount, voters, learners, replicas } = summary;
  const commit = Math.max(0, ...replicas.map(({ commitIndex }) => commitIndex));
  const trails = voters.map((voter) => {
    const replica = replicas.find(({ node }) => node === voter);
    return `${voter}:${replica === undefined ? '?' : Math.max(0, commit - replica.appliedIndex)}`;
  });
  const leaderCell = leader === undefined ? NO_LEADER : { text: idAndName(leader, names) };
  const progress = replicas.length === 0 ? ['?', '?'] : [term, commit];
  return [group, leaderCell, ...progress, vshardCount, voters.join(' '), learners.join(' '), trails.join(' ')];
}
