import type { FlotillaClient } from '@flotilla/client';
import { systemRuntime } from '@flotilla/runtime/system';
import { Command, Option } from 'commander';
import { type BackupSummary, inspectBackup } from '../backup/backup-summary.js';
import { writeBackup } from '../backup/write-backup.js';
import { addConnectionOptions, type ConnectionOptions, interruption, withClient } from '../cli/connection.js';
import { AsideFile } from '../files/aside-file.js';
import { byteSize } from '../output/byte-size.js';
import { json, line } from '../output/print.js';
import { progressBar } from '../output/progress.js';
import { table } from '../output/table.js';

interface BackupOptions extends ConnectionOptions {
  readonly overwrite?: boolean;
  readonly consistency: 'linearizable' | 'stale';
}

/** `flotilla backup FILE`: all data of a running cluster in one file. */
export function backupCommand(): Command {
  return addConnectionOptions(new Command('backup').argument('<file>', 'the file to write'))
    .description('write all data of a running cluster into one file')
    .option('--overwrite', 'replace the file if it exists')
    .addOption(
      new Option('--consistency <how>', 'stale: what one replica of each group has, for a cluster without its majority')
        .choices(['linearizable', 'stale'])
        .default('linearizable'),
    )
    .action(async (path: string, options: BackupOptions) => {
      const summary = await withClient(options, (client) => backup(client, path, options));
      if (options.json === true) json({ file: path, ...summary });
      else line(`${path}: ${summary.keys} keys of ${summary.groups.length} groups, ${byteSize(summary.bytes)}`);
    })
    .addCommand(inspectCommand());
}

async function backup(
  client: FlotillaClient,
  path: string,
  { overwrite = false, consistency }: BackupOptions,
): Promise<BackupSummary> {
  const signal = interruption();
  await using file = await AsideFile.create(path, overwrite);
  const total = await keysIn(client);
  const bar = progressBar('keys');
  try {
    const written = (keys: number): void => bar.at(keys, Math.max(keys, total));
    const summary = await writeBackup({ client, file, time: systemRuntime.wallClock(), signal, consistency, written });
    await file.publish();
    return summary;
  } finally {
    bar.end();
  }
}

/** About how many keys there are, for the progress bar. */
async function keysIn({ admin }: FlotillaClient): Promise<number> {
  const keys = new Map<number, number>();
  for (const answer of await admin.statuses()) {
    if (!answer.reachable) continue;
    // A courtesy: without it the bar only knows what is done.
    for (const store of await admin.stores(answer.endpoint).catch(() => [])) {
      keys.set(store.group, Math.max(store.keys, keys.get(store.group) ?? 0));
    }
  }
  return [...keys.values()].reduce((sum, count) => sum + count, 0);
}

function inspectCommand(): Command {
  return new Command('inspect')
    .argument('<file>', 'a backup')
    .description('check every byte of a backup and show what is in it')
    .option('--json', 'print JSON')
    .action(async (path: string, _: unknown, command: Command) => {
      const { summary } = await inspectBackup(path);
      // `backup` has the same option, and takes it wherever it stands.
      if (command.optsWithGlobals<{ readonly json?: boolean }>().json === true) json(summary);
      else process.stdout.write(summaryText(summary));
    });
}

function summaryText({ clusterId, time, software, keys, bytes, groups }: BackupSummary): string {
  const rows = groups.map((group) => [group.group, group.revision, group.keys, byteSize(group.bytes)]);
  return [
    `Backup of cluster ${clusterId}\n`,
    `begun at ${time} by Flotilla ${software}\n`,
    `${keys} keys, ${byteSize(bytes)}; every checksum is right\n\n`,
    table(['GROUP', 'REVISION', 'KEYS', 'SIZE'], rows),
  ].join('');
}
