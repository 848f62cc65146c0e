import { callerOf } from '@flotilla/client/internal';
import { VSHARD_COUNT } from '@flotilla/routing';
import { Command } from 'commander';
import { addConnectionOptions, type ConnectionOptions, givenTimeout, withClient } from '../cli/connection.js';
import { wholeNumber } from '../cli/whole-number.js';
import { migrationSteps } from '../moves/moves.js';
import { json, line } from '../output/print.js';
import { withProgress } from '../output/progress.js';
import { memberOf } from './members.js';

/** `flotilla migrate VSHARD NODE`. */
export function migrateCommand(): Command {
  return addConnectionOptions(
    new Command('migrate')
      .argument('<vshard>', `0 to ${VSHARD_COUNT - 1}`, wholeNumber(0, VSHARD_COUNT - 1))
      .argument('<node>', 'id or name'),
  )
    .description('give a vShard its own group and move it to a node; waits until it is there')
    .option('--force', 'split even though clients of release 0.1 are in use')
    .action(
      async (
        vshard: number,
        node: string,
        options: ConnectionOptions & { readonly force?: true },
        command: Command,
      ) => {
        await withClient(options, async (client) => {
          const { id } = await memberOf(client, node);
          const call = { ...givenTimeout(command), force: options.force === true };
          const work = callerOf(client.admin).call('migrate', { vshard, node: id }, call);
          const stepsLeft = migrationSteps(id);
          const report = await withProgress(`moving vShard ${vshard}`, work, async () =>
            stepsLeft(await client.admin.statuses()),
          );
          const but = report.remark === undefined ? '' : `, but ${report.remark}`;
          if (options.json === true) json(report);
          else line(`vShard ${vshard} is in group ${report.group}, on nodes ${report.voters.join(', ')}${but}`);
        });
      },
    );
}
