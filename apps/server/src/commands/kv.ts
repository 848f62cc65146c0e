import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { invalidArgument } from '@flotilla/errors/internal';
import type { Command } from 'commander';
import { commandGroup } from '../cli/command-options.js';
import { interruption, withClient } from '../cli/connection.js';
import { wholeNumber } from '../cli/flag-values.js';
import { NotFound } from '../errors/exit-code.js';
import { linesOf, pairJson, prevJson, textOf } from '../output/bytes-text.js';
import { json, line, printResult, stdoutDrained } from '../output/print.js';
import {
  bytesArgument,
  keyCommand,
  type KvOptions,
  type KvRangeOptions,
  type KvReadOptions,
  rangeCommand,
  readCommand,
  selectorOf,
} from './kv-options.js';
import { kvTxnCommand } from './kv-txn.js';
import { kvWatchCommand } from './kv-watch.js';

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

interface PutOptions extends KvOptions {
  readonly prevKv?: boolean;
  readonly file?: string;
}

const STANDARD_INPUT = '-';

/** `flotilla kv put KEY VALUE`; the value may come from standard input or a file, byte for byte. */
function kvPutCommand(): Command {
  return keyCommand('put', 'write a key')
    .argument('<key>')
    .argument('[value]', 'or - to read it from standard input')
    .option('--file <path>', 'read the value from a file, byte for byte')
    .option('--prev-kv', 'print the previous value')
    .addHelpText('after', '\nA value that begins with a dash goes after --, as in: flotilla kv put flags -- --verbose')
    .action(async (key: string, value: string | undefined, options: PutOptions) => {
      const name = bytesArgument(key, options);
      const bytes = await valueOf(value, options);
      const { group, revision, prevKv } = await withClient(options, (client) =>
        client.put(name, bytes, { keyspace: options.keyspace, prevKv: options.prevKv ?? false }),
      );
      const before = prevKv === undefined ? [] : [`before: ${textOf(prevKv.value)}`];
      printResult(options, { group, revision, ...prevJson(prevKv) }, [
        `OK (revision ${revision} of group ${group})`,
        ...before,
      ]);
    });
}

async function valueOf(value: string | undefined, options: PutOptions): Promise<string | Uint8Array> {
  const { file } = options;
  if ((value === undefined) === (file === undefined)) {
    throw invalidArgument('value', 'give one value: as an argument, - for standard input, or with --file');
  }
  if (file !== undefined) {
    return await readFile(file).catch((cause: unknown) => {
      throw invalidArgument('file', `${file} cannot be read: ${(cause as Error).message}`);
    });
  }
  return value === STANDARD_INPUT || value === undefined ? await buffer(process.stdin) : bytesArgument(value, options);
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

function kvDeleteCommand(): Command {
  return rangeCommand('del', 'delete a key or a range; says how many keys existed', 'deletes')
    .option('--prev-kv', 'print the previous values')
    .action(async (key: string | undefined, end: string | undefined, options: KvRangeOptions) => {
      const selector = selectorOf({ ...options, key, end });
      const { deleted, prevKvs } = await withClient(options, async (client) => {
        const { keyspace, prevKv = false } = options;
        return await client.delete(selector, { keyspace, prevKv, signal: interruption() });
      });
      const previous = prevKvs.map(pairJson);
      const lines = [`deleted ${deleted}`, ...previous.map((pair) => JSON.stringify(pair))];
      printResult(options, options.prevKv === true ? { deleted, prevKvs: previous } : { deleted }, lines);
    });
}

interface ScanOptions extends KvReadOptions {
  readonly from?: string;
  readonly end?: string;
  readonly limit?: number;
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
  readonly reverse?: boolean;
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
    .action(async (prefix: string | undefined, options: ScanOptions) => {
      await withClient(options, async (client) => {
        const { keyspace, consistency } = options;
        // --end alone scans from the lowest possible key. Without any selector, all keys are scanned.
        const lowest = options.base64 === true ? 'AA==' : '\0';
        const { from = options.end === undefined ? undefined : lowest } = options;
        const selector = selectorOf({ ...options, from, prefix: from === undefined ? (prefix ?? '') : prefix });
        if (options.countOnly === true) {
          const { count } = await client.range(selector, { keyspace, consistency, countOnly: true });
          printResult(options, { count }, [String(count)]);
          return;
        }
        let left = options.limit ?? Number.POSITIVE_INFINITY;
        const keysOnly = options.keysOnly ?? false;
        const scan = client.scan(selector, {
          keyspace,
          consistency,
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
