import type { Command } from 'commander';
import { clusterCommand, type ConnectionOptions } from '../cli/command-options.js';
import { withClient } from '../cli/connection.js';
import { ExitCode } from '../errors/exit-code.js';
import { printResult, warn } from '../output/print.js';

/** `flotilla backup now`: one more point of the automatic backups. */
export function backupNowCommand(): Command {
  return clusterCommand('now', 'take a point of the automatic backups now, and wait until it is stored').action(
    async (_: unknown, command: Command) => {
      // `backup` has the same options, and takes them wherever they stand.
      const options = command.optsWithGlobals<ConnectionOptions>();
      const isTimeoutGiven = command.parent?.getOptionValueSource('timeoutMs') !== 'default';
      const point = await withClient(options, ({ admin }) =>
        admin.backupNow(isTimeoutGiven ? { timeoutMs: options.timeoutMs } : {}),
      );
      printResult(options, point, [`Point of ${point.time}, of cluster ${point.cluster}, in ${point.to}`]);
      if (point.isComplete) return;
      warn('the point lacks tenants of which no member has a good copy; flotilla status names them');
      process.exitCode = ExitCode.storage;
    },
  );
}
