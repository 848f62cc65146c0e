import { Command } from 'commander';
import { interruption, withClient } from '../cli/connection.js';
import { pairJson } from '../output/pair.js';
import { json, line } from '../output/print.js';
import { selectorOf } from './kv-arguments.js';
import { addKvOptions, type KvOptions } from './kv-options.js';

interface DeleteOptions extends KvOptions {
  readonly prefix?: string;
  readonly from?: string;
  readonly prevKv?: boolean;
}

export function kvDeleteCommand(): Command {
  return addKvOptions(new Command('del').argument('[key]').argument('[end]', 'deletes [key, end)'))
    .description('delete a key or a range; says how many keys existed')
    .option('--prefix <prefix>', 'all keys with this prefix')
    .option('--from <key>', 'all keys starting at this one')
    .option('--prev-kv', 'print the previous values')
    .action(async (key: string | undefined, end: string | undefined, options: DeleteOptions) => {
      const selector = selectorOf({ ...options, key, end });
      const { deleted, prevKvs } = await withClient(options, async (client) => {
        const { keyspace, prevKv = false } = options;
        return await client.delete(selector, { keyspace, prevKv, signal: interruption() });
      });
      if (options.json === true)
        json({ deleted, ...(options.prevKv === true ? { prevKvs: prevKvs.map(pairJson) } : {}) });
      else {
        line(`deleted ${deleted}`);
        for (const pair of prevKvs) line(JSON.stringify(pairJson(pair)));
      }
    });
}
