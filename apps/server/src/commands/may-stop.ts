import { groupsOf, type NodeAnswer } from '@flotilla/client/internal';
import { invalidArgument, notReady } from '@flotilla/errors/internal';
import {
  endangeredGroups,
  groupList,
  groupsLeftWithoutRelease,
  idAndName,
  nodeNames,
  reportsOf,
} from '@flotilla/node/internal/health';
import type { Command } from 'commander';
import { clusterCommand, type ConnectionOptions } from '../cli/command-options.js';
import { withClient } from '../cli/connection.js';
import { ExitCode, NotFound } from '../errors/exit-code.js';
import { printResult } from '../output/print.js';
import { memberOf } from './members.js';

const NO_RELEASE_LEFT = 'no member would be left to run the tenants, since a release is held or withdrawn';

/** `flotilla may-stop`: whether every group would keep serving, by the exit code, for scripts. */
export function mayStopCommand(): Command {
  return clusterCommand('may-stop', 'check that these servers may stop now, all at once: exit code 0, or 6 if not')
    .argument('[servers...]', 'ids or names, or labels such as zone=a')
    .action(async (servers: readonly string[], options: ConnectionOptions) => {
      if (servers.length === 0) throw invalidArgument('servers', 'name at least one server, or a label such as zone=a');
      await withClient(options, async (client) => {
        const named = await Promise.all(servers.filter((word) => !isLabel(word)).map((word) => memberOf(client, word)));
        const answers = await client.admin.statuses();
        if (groupsOf(answers).length === 0) throw notReady('no server of a cluster answers');
        const labelled = servers.filter(isLabel).flatMap((label) => nodesWithLabel(answers, label));
        const stopping = [...new Set([...named.map(({ id }) => id), ...labelled])].sort((a, b) => a - b);
        const endangered = endangeredGroups(answers, new Set(stopping));
        const withoutRelease = groupsLeftWithoutRelease(answers, new Set(stopping));
        const mayStop = endangered.length === 0 && withoutRelease.length === 0;
        const names = nodeNames(answers);
        const list = (nodes: readonly number[]): string => nodes.map((node) => idAndName(node, names)).join(', ');
        const reasons = Map.groupBy(
          endangered,
          ({ left, needed }) => `${needed} of the voters must answer and be up to date; left: ${list(left) || 'none'}`,
        );
        printResult(
          options,
          { mayStop, nodes: stopping, endangered, ...(withoutRelease.length > 0 && { withoutRelease }) },
          [
            mayStop
              ? `yes: no group would lose its majority without ${list(stopping)}`
              : `no: ${list(stopping)} must not stop now`,
            ...[...reasons].map(([reason, some]) => `${groupList(some.map(({ group }) => group))}: ${reason}`),
            ...(withoutRelease.length === 0 ? [] : [`${groupList(withoutRelease)}: ${NO_RELEASE_LEFT}`]),
          ],
        );
        if (!mayStop) process.exitCode = ExitCode.refused;
      });
    });
}

function isLabel(word: string): boolean {
  return word.includes('=');
}

/**
 * A server that works but does not tell its labels may have this one, so it is included.
 *
 * @throws {NotFound} if no server that answers has the label
 */
function nodesWithLabel(answers: readonly NodeAnswer[], label: string): number[] {
  const reports = reportsOf(answers).filter(({ labels }) => labels !== undefined);
  const matching = reports.filter(({ labels }) => labels?.includes(label)).map(({ id }) => id);
  if (matching.length === 0) {
    const known = [...new Set(reports.flatMap(({ labels = [] }) => labels))].sort().join(', ') || 'none';
    throw new NotFound(`no server that answers has the label ${label}; there are: ${known}`);
  }
  const working = groupsOf(answers).flatMap(({ liveVoters }) => liveVoters);
  return [...matching, ...working.filter((node) => !reports.some(({ id }) => id === node))];
}
