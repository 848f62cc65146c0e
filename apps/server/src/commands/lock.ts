import { processName } from '@flotilla/node/internal';
import { type Command, Option } from 'commander';
import { hold } from '../held-command/hold.js';
import { holdCommand, type HoldOptions, seconds } from '../held-command/hold-options.js';

/** A year, in s. */
const PERIOD_MAX_S = 31_536_000;

interface LockCommandOptions extends HoldOptions {
  readonly shared?: boolean;
}

/** `flotilla lock NAME COMMAND`: flock(1) across computers. */
export function lockCommand(): Command {
  return holdCommand('lock', 'run a command while holding a lock')
    .option('-s, --shared', 'share the lock with others who ask for it so: readers together, or one writer')
    .addOption(new Option('-x, --exclusive', 'do not share the lock (the default)').conflicts('shared'))
    .addOption(new Option('-e').hideHelp().implies({ exclusive: true }))
    .option(
      '--once-per <duration>',
      'for cron: exit with 0 if any computer has already started the job in this period, such as 1m',
      seconds(1, PERIOD_MAX_S),
    )
    .addHelpText(
      'after',
      `
  flotilla lock backup ./backup.sh --full
  flotilla lock -n backup ./backup.sh                  does nothing while another computer runs it
  flotilla lock --once-per 1m backup ./backup.sh       in each crontab: one computer runs it
  flotilla locks backup                                shows who holds the lock and who waits

The exit code is the command's; 4 if the lock was busy or lost, or the cluster was unavailable.
All processes of the command keep the lock, and are stopped before it can expire.
In the command, flotilla kv put --lock writes only while the lock is held.
The command finds its fencing token in FLOTILLA_LOCK_TOKEN. Without a command, the lock is held until interrupted.`,
    )
    .action(async (name: string, command: readonly string[], options: LockCommandOptions) => {
      await hold({ name, election: false, shared: options.shared === true, value: processName() }, command, options);
    });
}
