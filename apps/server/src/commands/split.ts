import { callerOf } from '@flotilla/client/internal';
import { VSHARD_COUNT } from '@flotilla/routing';
import { Command } from 'commander';
import { addConnectionOptions, type ConnectionOptions, givenTimeout, withClient } from '../cli/connection.js';
import { wholeNumber } from '../cli/whole-number.js';
import { json, line } from '../output/print.js';

/** `flotilla split GROUP [VSHARD...]`. */
export function splitCommand(): Command {
  const vshard = wholeNumber(0, VSHARD_COUNT - 1);
  const collect = (text: string, before: readonly number[] = []): readonly number[] => [...before, vshard(text)];
  return addConnectionOptions(
    new Command('split')
      .argument('<group>', 'id of a data group', wholeNumber(1, Number.MAX_SAFE_INTEGER))
      .argument('[vshards...]', 'the vShards that leave (default: half of them)', collect),
  )
    .description('split a group in two; waits until the new group serves')
    .option('--force', 'split even though clients of release 0.1 are in use')
    .action(
      async (
        group: number,
        vshards: readonly number[],
        options: ConnectionOptions & { readonly force?: true },
        command: Command,
      ) => {
        const call = {
          ...givenTimeout(command),
          force: options.force === true,
          ...(vshards.length === 0 ? {} : { vshards }),
        };
        const report = await withClient(
          options,
          async ({ admin }) => await callerOf(admin).call('split', { group }, call),
        );
        const { length } = report.vshards;
        if (options.json === true) json(report);
        else line(`group ${group} gave ${length} vShard${length === 1 ? '' : 's'} to the new group ${report.child}`);
      },
    );
}
