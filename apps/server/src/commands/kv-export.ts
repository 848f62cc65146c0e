import { type ExportCounts, type FlotillaClient, keyspaceNames } from '@flotilla/client/internal';
import { printable, printableJson } from '@flotilla/node/internal';
import { type Command, Option } from 'commander';
import { interruption, withKeyspace } from '../cli/connection.js';
import { NotFound } from '../errors/exit-code.js';
import { keysText } from '../output/numbers.js';
import { errorLine, printResult, stdoutDrained, warn } from '../output/print.js';
import { progressCounter } from '../output/progress.js';
import { type KvReadOptions, readCommand, scanSelectorOf } from './kv-options.js';

/** How long an export waits for the names of the keyspaces that it leaves out, in ms. */
const HINT_MS = 2_000;

interface ExportOptions extends KvReadOptions {
  readonly prefix?: string;
  readonly from?: string;
  readonly end?: string;
  readonly atomic?: boolean;
  readonly allKeyspaces?: boolean;
  readonly overwrite?: boolean;
}

const STDOUT_PATH = /^(-|\/dev\/stdout)$/;
/** Lines are written together, up to about this many characters. */
const WRITE_CHARACTERS = 65_536;

/** `flotilla kv export [FILE]`: keys and values as JSON lines. */
export function kvExportCommand(): Command {
  return readCommand(
    'export',
    'write keys, values and expiries as JSON lines; keys with a lease, and those of typed machines, are left out',
  )
    .argument('[file]', 'compressed if it ends in .gz (default: standard output)')
    .option('--prefix <prefix>', 'only keys with this prefix')
    .option('--from <key>', 'start at this key')
    .option('--end <key>', 'stop before this key')
    .option('--atomic', 'as the keys were at one moment; without it, each group is read at its own moment')
    .addOption(new Option('--all-keyspaces', 'keyspace 0 and every named keyspace').conflicts('keyspace'))
    .option('--overwrite', 'replace the file if it exists')
    .action(async (path: string | undefined, options: ExportOptions) => {
      if (path === undefined || STDOUT_PATH.test(path)) await exportToStdout(options);
      else await exportToFile(path, options);
    });
}

async function exportToStdout(options: ExportOptions): Promise<void> {
  const summary = await copy(options, new AbortController().signal, !process.stdout.isTTY, async (text) => {
    process.stdout.write(text);
    await stdoutDrained();
  });
  if (options.json === true) process.stderr.write(`${printableJson(summary)}\n`);
  else errorLine(summaryText(summary));
}

async function exportToFile(path: string, options: ExportOptions): Promise<void> {
  // It loads the storage, which would slow the start of every `kv` command.
  const { openBackupOutput } = await import('../backup/backup-output.js');
  const opened = await openBackupOutput(path, { overwrite: options.overwrite === true, gzip: /\.gz$/i.test(path) });
  await using output = opened.output;
  // Only a file needs cleaning up. A write to a pipe may block, so there the signal itself ends the process.
  const signal = opened.kind === 'file' ? interruption() : new AbortController().signal;
  const summary = await copy(options, signal, true, (text) => output.write(Buffer.from(text)));
  await output.publish();
  // `kv export out >out` must not append the summary to the lines.
  if (opened.kind !== 'stdout') printResult(options, { file: path, ...summary }, [`${path}: ${summaryText(summary)}`]);
}

interface Summary extends ExportCounts {
  /** The named keyspaces that an export of keyspace 0 has left out. */
  readonly keyspacesLeftOut: readonly string[];
}

async function copy(
  options: ExportOptions,
  signal: AbortSignal,
  showsProgress: boolean,
  write: (text: string) => Promise<void>,
): Promise<Summary> {
  const { consistency, atomic = false, allKeyspaces = false } = options;
  const selector = scanSelectorOf(options.prefix, options);
  return await withKeyspace(options, async (client, all) => {
    const keyspacesLeftOut = allKeyspaces || options.keyspace !== 0 ? [] : await namedKeyspaces(all);
    if (keyspacesLeftOut.length > 0 && options.json !== true) {
      warn(`named keyspaces are left out (${keyspacesLeftOut.length}). Add --all-keyspaces to export them too`);
    }
    using counter = progressCounter(showsProgress && options.json !== true);
    let counts: ExportCounts = { exported: 0, leased: 0 };
    const onProgress = (now: ExportCounts): void => counter.show(summaryText((counts = now)));
    let text = '';
    for await (const line of client.exportLines(selector, {
      consistency,
      atomic,
      allKeyspaces,
      signal,
      onProgress,
    })) {
      // The escapes are those of JSON, so the line keeps its meaning.
      text += `${printable(line.trimEnd())}\n`;
      if (text.length < WRITE_CHARACTERS) continue;
      await write(text);
      text = '';
    }
    // An empty export of a misspelt name must not replace a good file.
    if (counts.exported === 0 && typeof options.keyspace === 'string') await checkExists(all, options.keyspace);
    await write(text);
    return { ...counts, keyspacesLeftOut };
  });
}

async function checkExists(client: FlotillaClient, name: string): Promise<void> {
  if ((await keyspaceNames(client)).includes(name)) return;
  throw new NotFound(`the keyspace ${JSON.stringify(name)} does not exist; nothing was exported`);
}

/** A hint must not keep an export from running while another group is down. */
async function namedKeyspaces(client: FlotillaClient): Promise<string[]> {
  return await keyspaceNames(client, { timeoutMs: HINT_MS }).catch(() => []);
}

function summaryText({ exported, leased, machineKeys = 0 }: ExportCounts): string {
  return [
    `exported ${keysText(exported)}`,
    ...(leased === 0 ? [] : [`left out ${leased} with a lease`]),
    ...(machineKeys === 0 ? [] : [`left out ${machineKeys} of typed machines (use flotilla backup for those)`]),
  ].join(', ');
}
