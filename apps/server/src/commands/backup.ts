import { sum } from '@flotilla/bytes/internal';
import type { FlotillaClient } from '@flotilla/client';
import { writeBackup, type WriteBackupOptions, type WrittenBackup } from '@flotilla/client/internal/backup';
import { type BackupContent, inspectBackup } from '@flotilla/kv/internal/backup';
import { printable, printableJson, VERSION } from '@flotilla/node/internal';
import { BackupInput, hasMachines, type WaitingCounts, WaitingWork } from '@flotilla/node/internal/server';
import { systemRuntime } from '@flotilla/runtime/system';
import { writeTenants } from '@flotilla/tenants/internal';
import { Command, Option } from 'commander';
import { accessJson, accessText } from '../backup/backup-access.js';
import { exactnessText } from '../backup/backup-exactness.js';
import { openBackupOutput } from '../backup/backup-output.js';
import { openSource, pointJson, pointLines, type PointOptions, withPointProgress } from '../backup/backup-point.js';
import { inspectMachines } from '../backup/inspect-machines.js';
import { PLACE_HELP, withPointOptions } from '../backup/restore-flags.js';
import { contentText, warningsOf } from '../backup/backup-text.js';
import { clusterCommand, type ConnectionOptions } from '../cli/command-options.js';
import { interruption, withClient } from '../cli/connection.js';
import { ExitCode } from '../errors/exit-code.js';
import { WITHOUT_ACCESS } from '../migrations/former-data.js';
import { byteSize } from '../output/numbers.js';
import { errorLine, json, line, warn } from '../output/print.js';
import { progressBar } from '../output/progress.js';
import { table } from '../output/table.js';
import { backupExtractCommand } from './backup-extract.js';
import { backupListCommand } from './backup-list.js';
import { backupNowCommand } from './backup-now.js';
import { backupOffCommand } from './backup-off.js';

interface BackupOptions extends ConnectionOptions {
  readonly overwrite?: boolean;
  readonly gzip?: boolean;
  readonly consistency: 'linearizable' | 'stale';
}

/** `flotilla backup FILE`: all data of a running cluster in one file. */
export function backupCommand(): Command {
  return clusterCommand('backup', 'write all data of a running cluster into one file')
    .argument('<file>', 'the file or pipe to write; - for standard output')
    .option('--overwrite', 'replace the file if it exists')
    .option('--gzip', 'compress it (default for a name that ends in .gz)')
    .addOption(
      new Option(
        '--consistency <how>',
        'stale: the newest reachable replica of each group, for a cluster without its majority',
      )
        .choices(['linearizable', 'stale'])
        .default('linearizable'),
    )
    .action(backup)
    .addCommand(backupNowCommand())
    .addCommand(backupOffCommand())
    .addCommand(backupListCommand())
    .addCommand(inspectCommand())
    .addCommand(backupExtractCommand());
}

async function backup(path: string, options: BackupOptions): Promise<void> {
  const { overwrite = false, gzip = /\.gz$/i.test(path) } = options;
  const opened = await openBackupOutput(path, { overwrite, gzip });
  await using output = opened.output;
  // Only a file needs cleaning up. A write to a pipe may block, so there the signal itself ends the process.
  const signal = opened.kind === 'file' ? interruption() : new AbortController().signal;
  const { summary, unreachable } = await withClient(options, (client, waitsFor) =>
    copy({ client, output, signal, waitsFor }, options),
  );
  const { groups, tenants, exactness } = summary;
  // The file is written, but a script must not take it for a whole backup.
  if (tenants !== undefined && tenants.damaged.length > 0) process.exitCode = ExitCode.storage;
  const print = opened.kind === 'stdout' ? errorLine : line;
  const result = { file: path, ...summary, unreachable };
  if (options.json !== true) {
    print(`${path}: ${contentText(summary, groups.length)}`);
    for (const warning of warningsOf(exactness, tenants)) warn(warning);
    if (unreachable.length === 0) return;
    warn(`could not ask ${unreachable.join(', ')}. Writes that only they have are missing`);
  } else if (opened.kind === 'stdout') process.stderr.write(`${printableJson(result)}\n`);
  else json(result);
}

async function copy(
  parts: Pick<WriteBackupOptions, 'client' | 'output' | 'signal' | 'waitsFor'>,
  { consistency, timeoutMs }: BackupOptions,
): Promise<WrittenBackup> {
  const total = process.stderr.isTTY ? await keysIn(parts.client) : 0;
  using bar = progressBar('keys');
  const written = (keys: number): void => bar.at(keys, Math.max(keys, total));
  return await writeBackup({
    ...parts,
    runtime: systemRuntime,
    timeoutMs,
    consistency,
    software: VERSION,
    written,
    tenantsOf: writeTenants,
  });
}

/** About how many keys there are, for the progress bar. */
async function keysIn({ admin }: FlotillaClient): Promise<number> {
  const keys = new Map<number, number>();
  for (const answer of await admin.statuses()) {
    if (!answer.reachable) continue;
    // Best effort: without a total, the bar only counts up.
    for (const store of await admin.stores(answer.endpoint).catch(() => [])) {
      keys.set(store.group, Math.max(store.keys, keys.get(store.group) ?? 0));
    }
  }
  return sum(keys.values());
}

function inspectCommand(): Command {
  return withPointOptions(new Command('inspect'))
    .argument('<file>', `a backup, plain or gzip; - for standard input; or ${PLACE_HELP}`)
    .description('check every byte of a backup and show what is in it')
    .option('--json', 'print JSON')
    .action(async (path: string, _: unknown, command: Command) => {
      // `backup` also has --json, and takes it wherever it stands.
      const options = command.optsWithGlobals<PointOptions>();
      const source = await openSource(path, options);
      if (hasMachines(source)) return await inspectMachines(source, options);
      await using input = await BackupInput.open(source);
      const work = new WaitingWork();
      const content = await withPointProgress(source, options, (onProgress) => {
        const parts = input.parts((doneBytes, totalBytes) => onProgress({ stage: 'reading', doneBytes, totalBytes }));
        return inspectBackup(work.counted(parts), systemRuntime.wallClock());
      });
      const { summary, keysWithLeases, expiringKeys, expiredKeys } = content;
      const result = {
        ...summary,
        ...work.counts,
        keysWithLeases,
        expiringKeys,
        expiredKeys,
        access: accessJson(content.access),
        ...pointJson(source),
      };
      if (typeof source !== 'string' && !source.facts.isComplete) process.exitCode = ExitCode.storage;
      if (options.json === true) return json(result);
      for (const text of pointLines(source)) line(text);
      process.stdout.write(summaryText(content, work.counts));
    });
}

function summaryText(
  { summary, keysWithLeases, expiringKeys, expiredKeys, access }: BackupContent,
  { waitingEffects, waitingMessages }: WaitingCounts,
): string {
  const { clusterId, time, software, groups, tenants } = summary;
  const rows = groups.map((group) => [
    group.group,
    group.revision,
    ...(tenants === undefined ? [] : [group.tenants?.count ?? 0]),
    group.keys,
    byteSize(group.bytes + (group.tenants?.bytes ?? 0)),
  ]);
  return [
    `Backup of cluster ${clusterId}\n`,
    `begun at ${time} by Flotilla ${printable(software)}\n`,
    `${contentText(summary)}; every checksum is right\n`,
    `${exactnessText(summary.exactness)}\n`,
    `waiting effects: ${waitingEffects}, waiting messages: ${waitingMessages}\n`,
    ...warningsOf('exact', tenants).map((warning) => `${warning}\n`),
    keysWithLeases === 0 ? '' : `keys with a lease, which a restore leaves out: ${keysWithLeases}\n`,
    expiringKeys === 0 ? '' : `keys with a time to live: ${expiringKeys}\n`,
    expiredKeys === 0 ? '' : `keys that have expired since, which a restore leaves out: ${expiredKeys}\n`,
    `${access === undefined ? WITHOUT_ACCESS : accessText(access)}\n`,
    '\n',
    table(['GROUP', 'REVISION', ...(tenants === undefined ? [] : ['TENANTS']), 'KEYS', 'SIZE'], rows),
  ].join('');
}
