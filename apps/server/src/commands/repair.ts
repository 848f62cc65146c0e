import type { RepairReport } from '@flotilla/client';
import { type Command, Option } from 'commander';
import { leftAccessLines } from '../certificates/left-access.js';
import { clusterCommand, type ConnectionOptions, givenTimeout } from '../cli/command-options.js';
import { interruption, withClient } from '../cli/connection.js';
import { listOf, wholeNumber } from '../cli/flag-values.js';
import { confirmed, json, printResult } from '../output/print.js';
import { repairText } from '../recovery/repair-text.js';

interface RepairCommandOptions extends ConnectionOptions {
  readonly dryRun?: true;
  readonly yes?: true;
  readonly startLostGroupsEmpty?: true;
}

/** `flotilla repair [GROUP...]`. */
export function repairCommand(): Command {
  return clusterCommand(
    'repair',
    'continue groups whose majority is gone for good from a surviving replica, while the others serve',
  )
    .argument('[groups...]', 'ids of data groups (default: all without a majority)', listOf(wholeNumber(0)))
    .addOption(new Option('--dry-run', 'only show what would happen and what may be lost').conflicts('yes'))
    .option('--yes', 'do it; without it, show what would happen and what may be lost, and ask')
    .option('--start-lost-groups-empty', 'start groups empty if no replica of them is left')
    .action(async (groups: readonly number[], options: RepairCommandOptions, command: Command) => {
      await withClient(options, async (client) => {
        const { admin } = client;
        const named = groups.length === 0 ? {} : { groups };
        const plan = await admin.repair({ ...named, dryRun: true, timeoutMs: options.timeoutMs });
        const members = await admin.members.list();
        if (options.json !== true) process.stdout.write(repairText(plan, members));
        const isWanted = plan.groups.length > 0 && options.dryRun !== true;
        if (!isWanted || !(await confirmed('Repair these groups?', options))) {
          if (options.json === true) json({ repaired: false, ...plan });
          return;
        }
        const report = await admin.repair({
          ...named,
          // No other node is taken out than those that were shown.
          lostNodes: plan.lostNodes,
          startLostGroupsEmpty: options.startLostGroupsEmpty === true,
          signal: interruption(),
          ...givenTimeout(command),
        });
        const lost = members.filter(({ id }) => report.lostNodes.includes(id));
        const access = await Promise.all(lost.map((member) => leftAccessLines(client, member)));
        printResult(options, { repaired: report.groups.length > 0, ...report }, [
          outcomeText(report),
          ...access.flat(),
        ]);
      });
    });
}

function outcomeText({ groups }: RepairReport): string {
  if (groups.length === 0) return 'The groups have their majorities back; nothing was changed.';
  const ids = groups.map(({ group }) => group).join(', ');
  return (
    `${groups.length === 1 ? `Group ${ids} serves` : `Groups ${ids} serve`} again. Replicas are being copied to ` +
    'other servers; "flotilla rebalance --wait" waits for that.'
  );
}
