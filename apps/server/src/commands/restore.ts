import { resolve } from 'node:path';
import { Command } from 'commander';
import { restoreBackup } from '../backup/restore-backup.js';
import { wholeNumber } from '../cli/whole-number.js';
import { byteSize } from '../output/byte-size.js';
import { json, line } from '../output/print.js';

interface RestoreOptions {
  readonly dataFolder: string;
  readonly nodeId?: number;
  readonly nodeName?: string;
  readonly replicationFactor?: number;
  readonly replacesCluster?: boolean;
  readonly json?: boolean;
}

/** `flotilla restore FILE`: the data folder of a new cluster's first server, with the data of a backup. */
export function restoreCommand(): Command {
  return new Command('restore')
    .argument('<file>', 'a backup')
    .description("make the data folder of a new cluster's first server from a backup")
    .requiredOption('--data-folder <folder>', 'the folder to fill; it must be empty or missing')
    .option('--node-id <id>', 'id of the server (default: 1)', wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .option('--node-name <name>', 'name of the server, for people')
    .option('--replication-factor <count>', 'voters of each group (default: as in the backup)', wholeNumber(1, 9))
    .option('--replaces-cluster', 'the old cluster is gone for good: its running clients go on with this one')
    .option('--json', 'print JSON')
    .action(async (file: string, options: RestoreOptions) => {
      const dataFolder = resolve(options.dataFolder);
      const replacesCluster = options.replacesCluster === true;
      const { clusterId, summary } = await restoreBackup({ ...options, file, dataFolder, replacesCluster });
      if (options.json === true) json({ clusterId, dataFolder, keys: summary.keys, bytes: summary.bytes });
      else {
        line(`${dataFolder}: ${summary.keys} keys of ${summary.groups.length} groups, ${byteSize(summary.bytes)}`);
        line(
          `Start the first server of cluster ${clusterId} with it, then others with empty folders and this one as seed.`,
        );
      }
    });
}
