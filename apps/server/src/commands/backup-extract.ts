import { resolve } from 'node:path';
import { utf8Encode } from '@flotilla/bytes/internal';
import { invalidArgument } from '@flotilla/errors/internal';
import { printable } from '@flotilla/node/internal';
import { type ChosenPoint, TenantBackup } from '@flotilla/node/internal/server';
import { DEFAULT_MACHINE, keyspacePrefix, partsOfQualifiedKey, RESERVED_PREFIX } from '@flotilla/protocol/internal';
import { checkTenantKey, notInBackup, PAGE_BYTES, tenantName } from '@flotilla/tenants/internal';
import { Command, Option } from 'commander';
import { type BackupItem, ITEM_KINDS, type ItemKind, itemsOf } from '../backup/backup-items.js';
import {
  openSource,
  pointJson,
  pointLines,
  type PointOptions,
  timeText,
  withPointProgress,
} from '../backup/backup-point.js';
import { PLACE_HELP, withPointOptions } from '../backup/restore-flags.js';
import { interruption } from '../cli/connection.js';
import { jsonField, textOf } from '../output/bytes-text.js';
import { byteSize } from '../output/numbers.js';
import { errorLine, json, line, printResult, stdoutDrained } from '../output/print.js';

interface ExtractOptions extends PointOptions {
  readonly to?: string;
  readonly database?: string;
  readonly only?: ItemKind;
  readonly prefix?: string;
}

type Source = string | ChosenPoint;

/** `flotilla backup extract`: one tenant as a plain SQLite file, or the list of what a backup holds. */
export function backupExtractCommand(): Command {
  return withPointOptions(new Command('extract'))
    .description(
      'write a tenant of a backup to a plain SQLite file, or list what the backup holds; it needs no cluster',
    )
    .argument('<backup>', `a file of flotilla backup, or ${PLACE_HELP}`)
    .argument('[key]', 'the key of the tenant, if it has one')
    .option('--to <file>', 'the SQLite file to write; it must not exist. Without it, the contents are listed')
    .option('--database <name>', 'its name in machines; needed if several databases have that key')
    .addOption(new Option('--only <kind>', 'list only these').choices(ITEM_KINDS).conflicts('to'))
    .addOption(new Option('--prefix <text>', 'list only the keys that begin like this').conflicts('to'))
    .option('--json', 'print JSON')
    .action(async (location: string, key: string | undefined, _: unknown, command: Command) => {
      // `backup` also has --json, and takes it wherever it stands.
      const options = command.optsWithGlobals<ExtractOptions>();
      if (key !== undefined && options.to === undefined)
        throw invalidArgument('to', 'give the file to write, as in --to tenant.sqlite, or leave out the key to list');
      const source = await openSource(location, options);
      await (options.to === undefined ? list(source, options) : extract(source, key, options.to, options));
    });
}

async function extract(
  source: Source,
  given: string | undefined,
  file: string,
  options: ExtractOptions,
): Promise<void> {
  const signal = interruption();
  const database = options.database ?? (await databaseWith(new TenantBackup(source, { signal }), given));
  const key = checkTenantKey(given, database);
  const { backupAtMs, record } = await withPointProgress(source, options, (onProgress) =>
    new TenantBackup(source, { signal, onProgress }).extractTo(key, resolve(file)),
  );
  const [bytes, { migrations }] = [record.pages * PAGE_BYTES, record];
  printResult(options, { file, database, key: given ?? null, bytes, migrations, backupAtMs, ...pointJson(source) }, [
    ...pointLines(source),
    `${file}: ${tenantName(key)} as of ${timeText(backupAtMs)}, ${byteSize(bytes)}`,
  ]);
}

/** The only database of the backup that has a tenant with this key. */
async function databaseWith(backup: TenantBackup, given: string | undefined): Promise<string> {
  const unqualified = checkTenantKey(given, DEFAULT_MACHINE);
  const { tenants } = await backup.contents([keyspacePrefix(0) + RESERVED_PREFIX.machine]);
  const all = Array.from(tenants.keys(), (key) => partsOfQualifiedKey(key));
  const [first, ...others] = all.flatMap(({ database, key }) => (key === unqualified ? [database] : []));
  if (first === undefined) throw notInBackup(backup.name, unqualified);
  if (others.length === 0) return first;
  throw invalidArgument('database', `give --database with one of ${[first, ...others].toSorted().join(', ')}`);
}

async function list(source: Source, options: ExtractOptions): Promise<void> {
  const { database, only = database === undefined ? undefined : 'tenants' } = options;
  const prefix = utf8Encode(options.prefix ?? '');
  if (options.json !== true) for (const text of pointLines(source)) errorLine(text);
  for await (const item of itemsOf(new TenantBackup(source, {}), only)) {
    const key = item.kind === 'key' ? item.key : utf8Encode(item.key ?? '');
    if (!prefix.every((byte, at) => key[at] === byte)) continue;
    if (item.kind === 'tenant' && (database ?? item.database) !== item.database) continue;
    if (options.json !== true) line(fieldsOf(item).join('\t'));
    else json(item.kind === 'key' ? { ...item, key: undefined, ...jsonField('key', key) } : item);
    await stdoutDrained();
  }
}

function fieldsOf(item: BackupItem): (string | number)[] {
  if (item.kind === 'key') return [item.kind, printable(String(item.keyspace)), textOf(item.key), item.bytes];
  const key = printable(item.key ?? '');
  if (item.kind === 'instance') return [item.kind, item.machine, key];
  const { kind, database, bytes, migrations, changedAtMs } = item;
  if (bytes === null) return [kind, database, key, 'no good copy'];
  return [kind, database, key, bytes, migrations ?? 0, timeText(changedAtMs ?? 0)];
}
