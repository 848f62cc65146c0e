import { printable } from '@flotilla/node/internal';
import { groupList } from '@flotilla/node/internal/health';
import type { Command } from 'commander';
import { clusterCommand, type ConnectionOptions, givenTimeout } from '../cli/command-options.js';
import { withClient } from '../cli/connection.js';
import { ExitCode } from '../errors/exit-code.js';
import { printResult } from '../output/print.js';

/** `flotilla erase`: makes what was deleted leave all disks now. */
export function eraseCommand(): Command {
  return clusterCommand(
    'erase',
    'remove all deleted data from the history, the logs and the snapshots: exit code 0, or 1 if a server was missed',
  ).action(async (options: ConnectionOptions, command: Command) => {
    const report = await withClient(options, ({ admin }) => admin.erase(givenTimeout(command)));
    const { missed, leavesBackupsBy, olderCopies = [] } = report;
    printResult(options, report, [
      ...missed.map(
        ({ node, groups, reason }) => `node ${node}${groups.length === 0 ? '' : `, ${groupList(groups)}`}: ${reason}`,
      ),
      missed.length === 0
        ? 'all deleted data has left all servers'
        : 'these may still have deleted data; run the command again when they are well',
      ...(leavesBackupsBy === undefined
        ? []
        : [`it leaves the automatic backups of this cluster by ${leavesBackupsBy}, if they keep succeeding`]),
      ...olderCopies.map(({ to, cluster, reason }) =>
        printable(`it may stay in ${to === null ? 'the folder ' : `${to}/`}${cluster}: ${reason}`),
      ),
    ]);
    if (missed.length > 0) process.exitCode = ExitCode.failure;
  });
}
