import { utf8Encode } from '@flotilla/bytes/internal';
import { type FlotillaClient, KeyValuePair, type WatchBatch, type WatchedEvent } from '@flotilla/client/internal';
import { FlotillaError } from '@flotilla/errors';
import { putOperation } from '@flotilla/protocol/internal';
import { Prng, VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { Watcher } from '../workload/watcher.js';
import { AppliedCommands } from './applied-commands.js';
import { ReferenceWatchCheck } from './reference-watch-check.js';

type Start = 'first' | 'now';
/** The batches of each watch of a chain, and the error that ends it. */
type Script = readonly { readonly batches: readonly WatchBatch[]; readonly cursors?: 'none'; readonly error?: Error }[];

const event = (key: string, value: string, modRevision: number, version = 1): WatchedEvent => ({
  type: 'put',
  kv: new KeyValuePair({
    key: utf8Encode(key),
    value: utf8Encode(value),
    createRevision: 2,
    modRevision,
    version,
    lease: 0,
  }),
  prevKv: undefined,
});
const batch = (revision: number, ...events: readonly WatchedEvent[]): WatchBatch => ({ group: 1, revision, events });

/**
 * Runs a watcher over a store with three writes of key 0, at revisions 2, 3 and 4. Returns the violations, and where
 * each watch started.
 */
async function watch(start: Start, script: Script): Promise<{ found: string[]; opened: unknown[] }> {
  const world = new VirtualWorld({ seed: 1 });
  const found: string[] = [];
  const opened: unknown[] = [];
  const applied = new AppliedCommands(() => 0);
  for (const value of ['a', 'b', 'c']) applied.store(1).execute(putOperation(utf8Encode('key 0'), utf8Encode(value)));
  let opens = 0;
  const client = {
    watch(_: unknown, { cursor, startRevision }: { cursor?: string; startRevision?: number }) {
      opened.push(cursor ?? startRevision ?? 'now');
      const { batches, cursors, error } = script[opens++] ?? { batches: [], error: undefined };
      let delivered = 0;
      return {
        started: cursors === 'none' ? new Promise(() => undefined) : Promise.resolve(),
        get cursor() {
          return cursors === 'none' ? undefined : `${opens}.${delivered}`;
        },
        requestProgress: () => undefined,
        close: () => undefined,
        async *[Symbol.asyncIterator]() {
          for (const each of batches) {
            delivered++;
            yield each;
          }
          if (error !== undefined) throw error;
        },
      };
    },
  };
  const report = (error: unknown): number => found.push(String(error));
  const watcher = new Watcher({
    client: client as unknown as FlotillaClient,
    runtime: world.createRuntime(),
    selector: 'key 0',
    start,
    check: new ReferenceWatchCheck(applied, ['key 0']),
    chain: { prng: new Prng(1), signal: AbortSignal.abort() },
    report,
  });
  await world.settle(Promise.all([watcher.run(), watcher.finish().catch(report)]));
  return { found, opened };
}

const EVENTS = [event('key 0', 'a', 2), event('key 0', 'b', 3, 2), event('key 0', 'c', 4, 3)] as const;
const [A, B, C] = EVENTS;

test.each<[string, Start, Script]>([
  ['all events from the first revision', 'first', [{ batches: [batch(2, A), batch(4, B, C)] }]],
  ['some events, then the rest after the cursor', 'first', [{ batches: [batch(3, A, B)] }, { batches: [batch(4, C)] }]],
  ['events from before the start of the watch', 'now', [{ batches: [batch(3, B), batch(4, C)] }]],
  ['a progress notification', 'now', [{ batches: [batch(4)] }]],
])('accepts %s', async (_, start, script) => {
  expect((await watch(start, script)).found).toEqual([]);
});

test.each<[string, Start, Script, string]>([
  [
    'a change that is left out',
    'first',
    [{ batches: [batch(2, A), batch(4, C)] }],
    'expected [put key 0@3 put key 0@4]',
  ],
  ['a change that comes twice', 'first', [{ batches: [batch(2, A), batch(3, A, B)] }], 'got [put key 0@2 put key 0@3]'],
  ['changes out of order', 'first', [{ batches: [batch(3, B, A)] }], 'got [put key 0@3 put key 0@2]'],
  ['a revision that goes back', 'first', [{ batches: [batch(3, A, B), batch(2)] }], 'revision 3 was delivered before'],
  [
    'a revision that was not applied yet',
    'first',
    [{ batches: [batch(5, A, B, C)] }],
    'no replica has applied more than 4',
  ],
  ['a wrong value', 'first', [{ batches: [batch(2, event('key 0', 'x', 2))] }], 'got [put key 0@2]'],
  ['a first change that is missing', 'first', [{ batches: [batch(3, B)] }], 'expected [put key 0@2 put key 0@3]'],
])('detects %s', async (_, start, script, message) => {
  const { found } = await watch(start, script);
  expect(found.join()).toContain(message);
});

test('a watch without a cursor replays from the first revision, or after a compaction from the current one', async () => {
  const compacted = new FlotillaError('Compacted', {
    message: 'gone',
    details: { revision: 2, compactRevision: 3 },
  });
  const { found, opened } = await watch('first', [
    { batches: [batch(2, A)], cursors: 'none' },
    { batches: [], cursors: 'none', error: compacted },
    { batches: [batch(4, C)] },
  ]);
  expect(found).toEqual([]);
  expect(opened.slice(0, 3)).toEqual([1, 1, 'now']);
});
