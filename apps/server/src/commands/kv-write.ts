import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { invalidArgument } from '@flotilla/errors/internal';
import type { Command } from 'commander';
import { interruption, withClient } from '../cli/connection.js';
import { pairJson, prevJson, textOf } from '../output/bytes-text.js';
import { printResult } from '../output/print.js';
import {
  bytesArgument,
  keyCommand,
  type KvOptions,
  type KvRangeOptions,
  rangeCommand,
  selectorOf,
} from './kv-options.js';

interface PutOptions extends KvOptions {
  readonly prevKv?: boolean;
  readonly file?: string;
}

const STANDARD_INPUT = '-';

/** `flotilla kv put KEY VALUE`; the value may come from standard input or a file, byte for byte. */
export function kvPutCommand(): Command {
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

export function kvDeleteCommand(): Command {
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
