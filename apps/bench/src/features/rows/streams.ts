// Many readers of one key, or of one query, while it changes.
import { setMaxListeners } from 'node:events';
import type { FlotillaClient } from 'flotilla';
import type { Feature, Trial, Work } from '../feature.js';
import { PUTS } from '../floors.js';
import { listsOf, teamsOf } from '../inputs.js';
import { repeat } from '../repeat.js';

const CLIENTS = 10;
const CHANGES = 20;

/** Opens a stream, and resolves once that will show the next change. */
type Open = (client: FlotillaClient, signal: AbortSignal) => Promise<AsyncIterator<unknown>>;

/** Opens so many streams as the size. Each change comes after all streams have shown the one before. */
async function fanOut({ cluster, size, cleanup }: Trial, open: Open, change: () => Promise<unknown>): Promise<Work> {
  const clients: FlotillaClient[] = [];
  await repeat(CLIENTS, async () => clients.push(cleanup.use(await cluster.connect())));
  const { signal } = cleanup.adopt(new AbortController(), (controller) => controller.abort());
  setMaxListeners(0, signal);
  await change();
  const streams = await Promise.all(
    Array.from({ length: size }, (_, number) => open(clients[number % CLIENTS] as FlotillaClient, signal)),
  );
  const changeOnce = (): Promise<unknown> => Promise.all([...streams.map((stream) => stream.next()), change()]);
  return async () => size * (await repeat(CHANGES, changeOnce));
}

async function afterFirst(results: AsyncIterable<unknown>): Promise<AsyncIterator<unknown>> {
  const stream = results[Symbol.asyncIterator]();
  await stream.next();
  return stream;
}

const FOLLOWED = { unit: 'result', input: 'followers', sizes: [20, 500], floor: PUTS } as const;

export const STREAM_ROWS: readonly Feature[] = [
  {
    name: 'watch fan-out, client',
    unit: 'event',
    input: 'watches',
    sizes: [20, 1_000],
    floor: PUTS,
    prepare(trial) {
      const open: Open = async (client, signal) => {
        const watch = client.watch(trial.name, { signal });
        await watch.started;
        return watch[Symbol.asyncIterator]();
      };
      return fanOut(trial, open, () => trial.cluster.client.put(trial.name, 'changed'));
    },
  },
  {
    ...FOLLOWED,
    name: 'followed query, typed, client',
    prepare(trial) {
      const open: Open = (client, signal) =>
        afterFirst(listsOf({ client }).follow(trial.name, { query: 'last', args: [50], signal }));
      return fanOut(trial, open, () => listsOf(trial.cluster).of(trial.name).add());
    },
  },
  {
    ...FOLLOWED,
    name: 'followed query, tenant, client',
    prepare(trial) {
      const open: Open = (client, signal) =>
        afterFirst(teamsOf({ client }).follow(trial.name, { query: 'last', args: [50], signal }));
      return fanOut(trial, open, () => teamsOf(trial.cluster).of(trial.name).add());
    },
  },
];
