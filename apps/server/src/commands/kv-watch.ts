import type { Watch, WatchedEvent } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import type { Command } from 'commander';
import { interruption, withKeyspace } from '../cli/connection.js';
import { wholeNumber } from '../cli/flag-values.js';
import { pairJson, prevJson, textOf } from '../output/bytes-text.js';
import { json, line, stdoutDrained } from '../output/print.js';
import { type KvRangeOptions, rangeCommand, selectorOf } from './kv-options.js';

interface WatchOptions extends KvRangeOptions, WatchBounds {
  readonly startRevision?: number;
  readonly cursor?: string;
}

/** `flotilla kv watch`: changes as they happen, until interrupted. */
export function kvWatchCommand(): Command {
  return rangeCommand('watch', 'follow changes of a key or a range until interrupted', 'watches')
    .option(
      '--start-revision <revision>',
      'show what happened since this revision first; for keys of one group',
      wholeNumber(1),
    )
    .option('--cursor <cursor>', 'go on where another watch ended, as it said on standard error')
    .option('--prev-kv', 'print the previous values')
    .option(
      '--count <events>',
      'stop after this many new events, not counting those replayed by --start-revision',
      wholeNumber(1),
    )
    .option('--limit <events>', 'end after this many events, old or new', wholeNumber(1))
    .action(async (key: string | undefined, end: string | undefined, options: WatchOptions) => {
      const selector = selectorOf({ ...options, key, end });
      await withKeyspace(options, async (client) => {
        const { startRevision, cursor } = options;
        const past = startRevision !== undefined && cursor === undefined;
        await using watch = client.watch(selector, {
          prevKv: options.prevKv ?? false,
          signal: interruption(),
          progress: past,
          startRevision: startRevision ?? 0,
          ...(cursor === undefined ? {} : { cursor }),
        });
        let next: string | undefined;
        try {
          next = await followWatch(watch, past, options, {
            live: () => void process.stderr.write('watching; Ctrl-C ends it\n'),
            event: async ({ type, kv, prevKv }, group) => {
              if (options.json === true) json({ type, group, kv: pairJson(kv), ...prevJson(prevKv) });
              else line(type === 'put' ? `PUT    ${textOf(kv.key)}\t${textOf(kv.value)}` : `DELETE ${textOf(kv.key)}`);
              await stdoutDrained();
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

/** The numbers of events after which a watch ends. */
export interface WatchBounds {
  /** Events that happen while the watch runs. */
  readonly count?: number | undefined;
  /** Events of any time. */
  readonly limit?: number | undefined;
}

/** Callbacks of `followWatch`. */
export interface WatchListener {
  event(event: WatchedEvent, group: number): void | Promise<void>;
  /** The watch runs, and the past was shown: events count from here on. */
  live(): void;
}

/**
 * Prints the events of a watch up to a limit. Past events do not count towards the limit.
 *
 * @param past Whether the watch starts in the past. It then has one group, and `progress` is on.
 * @returns the cursor to resume from. If the limit falls within a batch, the cursor is before that batch.
 */
export async function followWatch(
  watch: Watch,
  past: boolean,
  { count = Number.POSITIVE_INFINITY, limit = Number.POSITIVE_INFINITY }: WatchBounds,
  listener: WatchListener,
): Promise<string | undefined> {
  await watch.started;
  let isLive = !past;
  if (isLive) listener.live();
  else watch.requestProgress();
  let [shown, counted] = [0, 0];
  let before = watch.cursor;
  for await (const { group, events } of watch) {
    for (const [place, event] of events.entries()) {
      await listener.event(event, group);
      shown += 1;
      if (isLive) counted += 1;
      if (shown < limit && counted < count) continue;
      return place === events.length - 1 ? watch.cursor : before;
    }
    before = watch.cursor;
    // An empty batch is the progress notification: the replay is complete.
    if (events.length > 0 || isLive) continue;
    isLive = true;
    listener.live();
  }
  return watch.cursor;
}
