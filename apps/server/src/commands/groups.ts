import type { GroupSummary } from '@flotilla/client';
import { groupsOf } from '@flotilla/client/internal';
import type { Command } from 'commander';
import { clusterCommand, type ConnectionOptions } from '../cli/command-options.js';
import { withClient } from '../cli/connection.js';
import { clusterHealth, failures } from '../health/cluster-health.js';
import { idAndName, nodeNames, reportsOf } from '../health/known-nodes.js';
import { errorLine, json } from '../output/print.js';
import { table } from '../output/table.js';
import { groupJson } from './status.js';

export function groupsCommand(): Command {
  return clusterCommand('groups', 'show all groups').action(async (options: ConnectionOptions) => {
    const answers = await withClient(options, ({ admin }) => admin.statuses());
    const [first] = answers;
    if (first?.reachable === false && reportsOf(answers).length === 0) throw first.error;
    const groups = groupsOf(answers);
    if (options.json === true) return json(groups.map(groupJson));
    process.stdout.write(groupTable(groups, nodeNames(answers)));
    // Standard output is only the table.
    for (const text of failures(clusterHealth(answers))) errorLine(text);
  });
}

function groupTable(groups: readonly GroupSummary[], names: ReadonlyMap<number, string>): string {
  return table(
    ['GROUP', 'LEADER', 'TERM', 'COMMIT', 'VSHARDS', 'VOTERS', 'LEARNERS', 'TRAILS BY'],
    groups.map((group) => {
      const commit = Math.max(0, ...group.replicas.map((replica) => replica.commitIndex));
      const trails = group.voters.map((voter) => {
        const replica = group.replicas.find((one) => one.node === voter);
        return `${voter}:${replica === undefined ? '?' : Math.max(0, commit - replica.appliedIndex)}`;
      });
      return [
        group.group,
        group.leader === undefined ? { text: 'none', tone: 'bad' } : { text: idAndName(group.leader, names) },
        ...(group.replicas.length === 0 ? ['?', '?'] : [group.term, commit]),
        group.vshardCount,
        group.voters.join(' '),
        group.learners.join(' '),
        trails.join(' '),
      ];
    }),
  );
}
