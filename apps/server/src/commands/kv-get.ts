import { Command } from 'commander';
import { withClient } from '../cli/connection.js';
import { wholeNumber } from '../cli/whole-number.js';
import { NotFound } from '../errors/not-found.js';
import { linesOf, textOf } from '../output/bytes-text.js';
import { pairJson } from '../output/pair.js';
import { json } from '../output/print.js';
import { bytesArgument } from './kv-arguments.js';
import { addKvReadOptions, type KvReadOptions } from './kv-options.js';

interface GetOptions extends KvReadOptions {
  readonly revision?: number;
  readonly raw?: boolean;
}

/** `flotilla kv get KEY`: prints the value and a newline. Only a terminal gets control characters escaped. */
export function kvGetCommand(): Command {
  return addKvReadOptions(new Command('get').argument('<key>'))
    .description('read a key')
    .option('--revision <revision>', 'as of this revision of its group', wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .option('--raw', 'the bytes of the value, also on a terminal, and no newline after them')
    .action(async (key: string, options: GetOptions) => {
      const { keyspace, consistency, revision, raw = false } = options;
      const name = bytesArgument(key, options);
      const pair = await withClient(options, async (client) => {
        return await client.get(name, { keyspace, consistency, ...(revision === undefined ? {} : { revision }) });
      });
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
