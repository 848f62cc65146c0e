import type { RepairReport } from '@flotilla/client';
import { Command, Option } from 'commander';
import {
  addConnectionOptions,
  type ConnectionOptions,
  givenTimeout,
  interruption,
  withClient,
} from '../cli/connection.js';
import { wholeNumber } from '../cli/whole-number.js';
import { ExitCode } from '../errors/exit-code.js';
import { confirmed } from '../output/confirm.js';
import { json, line } from '../output/print.js';
import { repairText } from '../recovery/repair-text.js';

interface RepairCommandOptions extends ConnectionOptions {
  readonly dryRun?: true;
  readonly yes?: true;
  readonly startLostGroupsEmpty?: true;
}

/** `flotilla repair [GROUP...]`. */
export function repairCommand(): Command {
  const group = wholeNumber(0, Number.MAX_SAFE_INTEGER);
  const collect = (text: string, before: readonly number[] = []): readonly number[] => [...before, group(text)];
  return addConnectionOptions(
    new Command('repair').argument('[groups...]', 'ids of data groups (default: all without a majority)', collect),
  )
    .description('continue groups whose majority is gone for good from a surviving replica, while the others serve')
    .addOption(new Option('--dry-run', 'only show what would happen and what may be lost').conflicts('yes'))
    .option('--yes', 'do it; without it, show what would happen and what may be lost, and ask')
    .option('--start-lost-groups-empty', 'start groups empty if no replica of them is left')
    .action(async (groups: readonly number[], options: RepairCommandOptions, command: Command) => {
      await withClient(options, async ({ admin }) => {
        const named = groups.length === 0 ? {} : { groups };
        const plan = await admin.repair({ ...named, dryRun: true, timeoutMs: options.timeoutMs });
        if (options.json !== true) process.stdout.write(repairText(plan, await admin.members.list()));
        if (!(await goesOn(plan, options))) {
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
        if (options.json === true) json({ repaired: report.groups.length > 0, ...report });
        else line(outcomeText(report));
      });
    });
}

async function goesOn({ groups }: RepairReport, { dryRun, yes }: RepairCommandOptions): Promise<boolean> {
  if (groups.length === 0 || dryRun === true) return false;
  if (yes === true || (await confirmed('Repair these groups?')) === true) return true;
  process.stderr.write('flotilla: nothing was changed. Add --yes to go on.\n');
  process.exitCode = ExitCode.refused;
  return false;
}

function outcomeText({ groups }: RepairReport): string {
  if (groups.length === 0) return 'The groups have their majorities back; nothing was changed.';
  const ids = groups.map(({ group }) => group).join(', ');
  return (
    `${groups.length === 1 ? `Group ${ids} serves` : `Groups ${ids} serve`} again. Replicas are being copied to ` +
    'other servers; "flotilla rebalance --wait" waits for that.'
  );
}
