import { isFlotillaError } from '@flotilla/errors';
import { Command } from 'commander';
import { interruption, withClient } from '../cli/connection.js';
import { wholeNumber } from '../cli/whole-number.js';
import { textOf } from '../output/bytes-text.js';
import { pairJson, prevJson } from '../output/pair.js';
import { json, line, readerKeepsUp } from '../output/print.js';
import { followWatch } from './follow-watch.js';
import { selectorOf } from './kv-arguments.js';
import { addKvOptions, type KvOptions } from './kv-options.js';

interface WatchOptions extends KvOptions {
  readonly prefix?: string;
  readonly from?: string;
  readonly startRevision?: number;
  readonly cursor?: string;
  readonly prevKv?: boolean;
  readonly count?: number;
  readonly limit?: number;
}

/** `flotilla kv watch`: changes as they happen, until interrupted. */
export function kvWatchCommand(): Command {
  return addKvOptions(new Command('watch').argument('[key]').argument('[end]', 'watches [key, end)'))
    .description('follow changes of a key or a range until interrupted')
    .option('--prefix <prefix>', 'all keys with this prefix')
    .option('--from <key>', 'all keys starting at this one')
    .option(
      '--start-revision <revision>',
      'show what happened since this revision first; for keys of one group',
      wholeNumber(1, Number.MAX_SAFE_INTEGER),
    )
    .option('--cursor <cursor>', 'go on where another watch ended, as it said on standard error')
    .option('--prev-kv', 'print the previous values')
    .option(
      '--count <events>',
      'stop after this many new events, not counting those replayed by --start-revision',
      wholeNumber(1, Number.MAX_SAFE_INTEGER),
    )
    .option('--limit <events>', 'end after this many events, old or new', wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .action(async (key: string | undefined, end: string | undefined, options: WatchOptions) => {
      const selector = selectorOf({ ...options, key, end });
      await withClient(options, async (client) => {
        const { startRevision, cursor } = options;
        const past = startRevision !== undefined && cursor === undefined;
        const watch = client.watch(selector, {
          keyspace: options.keyspace,
          prevKv: options.prevKv ?? false,
          signal: interruption(),
          progress: past,
          ...(startRevision === undefined ? {} : { startRevision }),
          ...(cursor === undefined ? {} : { cursor }),
        });
        await using _watch = watch;
        let next: string | undefined;
        try {
          next = await followWatch(watch, past, options, {
            live: () => void process.stderr.write('watching; Ctrl-C ends it\n'),
            event: async ({ type, kv, prevKv }, group) => {
              if (options.json === true) json({ type, group, kv: pairJson(kv), ...prevJson(prevKv) });
              else line(type === 'put' ? `PUT    ${textOf(kv.key)}\t${textOf(kv.value)}` : `DELETE ${textOf(kv.key)}`);
              await readerKeepsUp();
            },
          });
        } catch (error) {
          if (!isFlotillaError(error, 'Aborted')) throw error;
          next = watch.cursor;
        }
        if (next !== undefined) process.stderr.write(`go on with --cursor ${next}\n`);
      });
    });
}
