import type { Command } from 'commander';
import { commandGroup } from '../cli/command-options.js';
import { withClient } from '../cli/connection.js';
import { wholeNumber } from '../cli/flag-values.js';
import { NotFound } from '../errors/exit-code.js';
import { linesOf, pairJson, textOf } from '../output/bytes-text.js';
import { json, line, printResult, stdoutDrained } from '../output/print.js';
import { bytesArgument, type KvReadOptions, readCommand, selectorOf } from './kv-options.js';
import { kvTxnCommand } from './kv-txn.js';
import { kvWatchCommand } from './kv-watch.js';
import { kvDeleteCommand, kvPutCommand } from './kv-write.js';

/** `flotilla kv`: keys and values. */
export function kvCommand(): Command {
  return commandGroup('kv', 'keys and values', [
    kvPutCommand(),
    kvGetCommand(),
    kvDeleteCommand(),
    kvScanCommand(),
    kvTxnCommand(),
    kvWatchCommand(),
  ]);
}

interface GetOptions extends KvReadOptions {
  readonly revision?: number;
  readonly raw?: boolean;
}

/** `flotilla kv get KEY`: prints the value and a newline. Only a terminal gets control characters escaped. */
function kvGetCommand(): Command {
  return readCommand('get', 'read a key')
    .argument('<key>')
    .option('--revision <revision>', 'as of this revision of its group', wholeNumber(1))
    .option('--raw', 'the bytes of the value, also on a terminal, and no newline after them')
    .action(async (key: string, options: GetOptions) => {
      const { keyspace, consistency, revision = 0, raw = false } = options;
      const name = bytesArgument(key, options);
      const pair = await withClient(options, (client) => client.get(name, { keyspace, consistency, revision }));
      if (pair === undefined) {
        throw new NotFound(`the key "${typeof name === 'string' ? name : textOf(name)}" does not exist`);
      }
      if (options.json === true) json(pairJson(pair));
      else {
        process.stdout.write(process.stdout.isTTY && !raw ? linesOf(pair.value) : pair.value);
        if (!raw) process.stdout.write('\n');
      }
    });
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
      await withClient(options, async (client) => {
        const { keyspace, consistency, atomic = false } = options;
        // --end alone scans from the lowest possible key. Without any selector, all keys are scanned.
        const lowest = options.base64 === true ? 'AA==' : '\0';
        const { from = options.end === undefined ? undefined : lowest } = options;
        const selector = selectorOf({ ...options, from, prefix: from === undefined ? (prefix ?? '') : prefix });
        if (options.countOnly === true) {
          const { count } = await client.range(selector, { keyspace, consistency, atomic, countOnly: true });
          printResult(options, { count }, [String(count)]);
          return;
        }
        let left = options.limit ?? Number.POSITIVE_INFINITY;
        const keysOnly = options.keysOnly ?? false;
        const scan = client.scan(selector, {
          keyspace,
          consistency,
          atomic,
          keysOnly,
          sortOrder: options.reverse === true ? 'descend' : 'ascend',
        });
        for await (const pair of scan) {
          if (options.json === true) json(pairJson(pair));
          else line(keysOnly ? textOf(pair.key) : `${textOf(pair.key)}\t${textOf(pair.value)}`);
          left -= 1;
          if (left === 0) break;
          await stdoutDrained();
        }
      });
    });
}
