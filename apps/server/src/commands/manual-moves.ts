import { callerOf } from '@flotilla/client/internal';
import { VSHARD_COUNT } from '@flotilla/routing';
import type { Command } from 'commander';
import { clusterCommand, type ConnectionOptions } from '../cli/command-options.js';
import { withClient } from '../cli/connection.js';
import { listOf, wholeNumber } from '../cli/flag-values.js';
import { NotFound } from '../errors/exit-code.js';
import { migrateWithProgress, splitWithProgress } from '../moves/move-progress.js';
import { printResult } from '../output/print.js';
import { memberOf } from './members.js';

interface SplitOptions extends ConnectionOptions {}

/** `flotilla split GROUP [VSHARD...]`. */
export function splitCommand(): Command {
  return clusterCommand('split', 'split a group in two; waits until the new group serves')
    .argument('<group>', 'id of a data group', wholeNumber(1))
    .argument(
      '[vshards...]',
      'the vShards that leave (default: half of them)',
      listOf(wholeNumber(0, VSHARD_COUNT - 1)),
    )
    .action(async (group: number, vshards: readonly number[], options: SplitOptions, command: Command) => {
      const report = await withClient(options, (client) => splitWithProgress(client, group, vshards, command));
      const { length } = report.vshards;
      printResult(options, report, [
        `group ${group} gave ${length} vShard${length === 1 ? '' : 's'} to the new group ${report.child}`,
      ]);
    });
}

/** `flotilla migrate VSHARD NODE`. */
export function migrateCommand(): Command {
  return clusterCommand('migrate', 'give a vShard its own group and move it to a node; waits until it is there')
    .argument('<vshard>', `0 to ${VSHARD_COUNT - 1}`, wholeNumber(0, VSHARD_COUNT - 1))
    .argument('<node>', 'id or name')
    .action(async (vshard: number, node: string, options: SplitOptions, command: Command) => {
      await withClient(options, async (client) => {
        const { id } = await memberOf(client, node);
        const report = await migrateWithProgress(client, vshard, id, command);
        const but = report.remark === undefined ? '' : `, but ${report.remark}`;
        printResult(options, report, [
          `vShard ${vshard} is in group ${report.group}, on nodes ${report.voters.join(', ')}${but}`,
        ]);
      });
    });
}

/** `flotilla transfer GROUP NODE`: hands the leadership of a group to one of its voters. */
export function transferCommand(): Command {
  return clusterCommand('transfer', 'hand the leadership of a group to one of its voters; waits until it leads')
    .argument('<group>', 'id', wholeNumber(0))
    .argument('<node>', 'id or name')
    .action(async (group: number, node: string, options: ConnectionOptions) => {
      await withClient(options, async (client) => {
        const { id } = await memberOf(client, node);
        // Check first: the client would wait for an unknown group, since it could be a new one.
        const groups = (await client.admin.groups()).map((each) => each.group);
        if (!groups.includes(group)) throw new NotFound(`there is no group ${group}; there are ${groups.join(', ')}`);
        await callerOf(client.admin).call('transfer', { group, to: id });
        printResult(options, { group, leader: id }, [`node ${id} leads group ${group}`]);
      });
    });
}
