import { scanWithTtl } from '@flotilla/client/internal';
import type { Command } from 'commander';
import { commandGroup } from '../cli/command-options.js';
import { withKeyspace } from '../cli/connection.js';
import { wholeNumber } from '../cli/flag-values.js';
import { keyJson, pairJson, textOf } from '../output/bytes-text.js';
import { json, line, printResult, stdoutDrained } from '../output/print.js';
import { kvExpireCommand, kvTtlCommand } from './kv-expiry.js';
import { kvExportCommand } from './kv-export.js';
import { kvGetCommand } from './kv-get.js';
import { kvImportCommand } from './kv-import.js';
import { withLockOption } from './kv-lock.js';
import { kvNumberCommand } from './kv-numbers.js';
import { type KvReadOptions, readCommand, scanSelectorOf } from './kv-options.js';
import { kvRestoreCommand } from './kv-restore.js';
import { kvTxnCommand } from './kv-txn.js';
import { kvUpdateCommand } from './kv-update.js';
import { kvWatchCommand } from './kv-watch.js';
import { kvDeleteCommand, kvPutCommand } from './kv-write.js';

/** `flotilla kv`: keys and values. */
export function kvCommand(): Command {
  return commandGroup('kv', 'keys and values', [
    withLockOption(kvPutCommand()),
    kvGetCommand(),
    withLockOption(kvDeleteCommand()),
    kvScanCommand(),
    withLockOption(kvExpireCommand()),
    kvTtlCommand(),
    withLockOption(kvNumberCommand('add')),
    withLockOption(kvNumberCommand('min')),
    withLockOption(kvNumberCommand('max')),
    withLockOption(kvUpdateCommand()),
    withLockOption(kvTxnCommand()),
    kvWatchCommand(),
    kvExportCommand(),
    withLockOption(kvImportCommand()),
    kvRestoreCommand(),
  ]);
}

interface ScanOptions extends KvReadOptions {
  readonly from?: string;
  readonly end?: string;
  readonly limit?: number;
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
  readonly reverse?: boolean;
  readonly atomic?: boolean;
}

/** `flotilla kv scan [PREFIX]`: pairs in order of keys, of all groups. */
function kvScanCommand(): Command {
  return readCommand('scan', 'read keys in order, one pair a line: key, tab, value')
    .argument('[prefix]', 'key prefix (default: all keys)')
    .option('--from <key>', 'start at this key')
    .option('--end <key>', 'with --from: stop before this key')
    .option('--limit <count>', 'maximum number of keys', wholeNumber(1))
    .option('--keys-only', 'without values')
    .option('--count-only', 'print only the number of keys')
    .option('--reverse', 'from the last key to the first')
    .option('--atomic', 'as the keys were at one moment; without it, each group is read at its own moment')
    .action(async (prefix: string | undefined, options: ScanOptions) => {
      await withKeyspace(options, async (client) => {
        const { consistency, atomic = false } = options;
        const selector = scanSelectorOf(prefix, options);
        if (options.countOnly === true) {
          const { count } = await client.range(selector, { consistency, atomic, countOnly: true });
          printResult(options, { count }, [String(count)]);
          return;
        }
        let left = options.limit ?? Number.POSITIVE_INFINITY;
        const keysOnly = options.keysOnly ?? false;
        const scan = scanWithTtl(client, selector, {
          consistency,
          atomic,
          keysOnly,
          sortOrder: options.reverse === true ? 'descend' : 'ascend',
        });
        for await (const pair of scan) {
          if (options.json === true) json(keysOnly ? keyJson(pair) : pairJson(pair));
          else line(keysOnly ? textOf(pair.key) : `${textOf(pair.key)}\t${textOf(pair.value)}`);
          left -= 1;
          if (left === 0) break;
          await stdoutDrained();
        }
      });
    });
}
