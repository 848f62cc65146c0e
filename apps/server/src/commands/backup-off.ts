import type { Command } from 'commander';
import { clusterCommand, type ConnectionOptions } from '../cli/command-options.js';
import { withClient } from '../cli/connection.js';
import { printResult } from '../output/print.js';

/** `flotilla backup off`: ends the warning about backups that no member takes any more. */
export function backupOffCommand(): Command {
  return clusterCommand('off', 'confirm that the automatic backups have ended on purpose').action(
    async (_: unknown, command: Command) => {
      const options = command.optsWithGlobals<ConnectionOptions>();
      await withClient(options, ({ admin }) => admin.backupOff());
      printResult(options, { isOff: true }, ['automatic backups are off; existing points stay until you delete them']);
    },
  );
}
