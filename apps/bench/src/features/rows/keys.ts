import { writeFile } from 'node:fs/promises';
import { CALLERS } from '../amounts.js';
import type { Feature, Job, Trial, Work } from '../feature.js';
import { DELETE, GET, INSERT, NODE, PUT, PUTS, SELECT, WRITE } from '../floors.js';
import { VALUE } from '../inputs.js';
import { drain, repeat } from '../repeat.js';

const RANGE = { input: 'keys', sizes: [2_000, 50_000] } as const;
const PAGES = 50;

function linesOf(prefix: string, count: number): string {
  const keyOf = (number: number): string => `${prefix}${String(number).padStart(8, '0')}`;
  return Array.from({ length: count }, (_, number) => JSON.stringify({ key: keyOf(number), value: VALUE })).join('\n');
}

/** A row that reads a range of so many keys as its size. */
function reading(
  name: string,
  unit: string,
  floor: Job,
  read: (trial: Trial, prefix: string) => ReturnType<Work>,
): Feature {
  return {
    ...RANGE,
    name,
    unit,
    floor,
    async prepare(trial) {
      const { cluster, size } = trial;
      const prefix = await cluster.shared(`keys${size}/`, (each) => cluster.client.importLines(linesOf(each, size)));
      return () => read(trial, prefix);
    },
  };
}

async function scanOverHttp({ cluster, size }: Trial, prefix: string): Promise<number> {
  for (let after = ''; ;) {
    const page = await cluster.http('GET', `range?prefix=${prefix}&limit=1000${after}`);
    const { more, cursor } = JSON.parse(page.toString()) as { more: boolean; cursor: string };
    if (!more) return size;
    after = `&cursor=${cursor}`;
  }
}

export const KEY_ROWS: readonly Feature[] = [
  {
    name: 'a start and a get, command',
    unit: 'get',
    input: 'gets',
    sizes: [1, 5],
    floor: NODE,
    prepare:
      ({ cluster, size }) =>
      () =>
        repeat(size, () => cluster.command('kv', 'get', 'floor/1')),
  },
  reading('scan a prefix, client', 'key', SELECT, ({ cluster }, prefix) => drain(cluster.client.scan({ prefix }))),
  reading('scan a prefix, http', 'key', SELECT, scanOverHttp),
  reading('scan a prefix, command', 'key', SELECT, async ({ cluster, size }, prefix) => {
    await cluster.command('kv', 'scan', prefix);
    return size;
  }),
  reading('page of 20 keys, client', 'page', GET, ({ cluster }, prefix) =>
    repeat(PAGES, () => cluster.client.range({ prefix }, { limit: 20 })),
  ),
  reading('page of 20 keys, http', 'page', GET, ({ cluster }, prefix) =>
    repeat(PAGES, () => cluster.http('GET', `range?prefix=${prefix}&limit=20`)),
  ),
  reading('first 200 keys without a cursor, http', 'page', GET, ({ cluster }, prefix) =>
    repeat(PAGES, () => cluster.http('GET', `scan?prefix=${prefix}`)),
  ),
  reading('export keys, client', 'key', SELECT, async ({ cluster, size }, prefix) => {
    await drain(cluster.client.exportLines({ prefix }));
    return size;
  }),
  {
    ...RANGE,
    name: 'import keys, command',
    unit: 'key',
    floor: INSERT,
    async prepare({ cluster, size, name, path }) {
      await writeFile(path, linesOf(`${name}/`, size));
      return () => cluster.command('kv', 'import', path).then(() => size);
    },
  },
  {
    ...RANGE,
    name: 'delete a prefix, client',
    unit: 'key',
    floor: DELETE,
    async prepare({ cluster: { client }, size, name }) {
      await client.importLines(linesOf(`${name}/`, size));
      return () => client.delete({ prefix: `${name}/` }).then(() => size);
    },
  },
  {
    name: 'transaction, client',
    unit: 'put',
    input: 'puts in each',
    sizes: [4, 120],
    sizeMax: 128,
    floor: PUTS,
    prepare({ cluster: { client, side }, size }) {
      const commit = (number: number): Promise<unknown> => {
        const puts = Array.from({ length: size }, (_, at) => side.library.op.put(`{t${number % 8}}/${at}`, VALUE));
        return client
          .txn()
          .do(...puts)
          .commit();
      };
      return async () => size * (await repeat(200, commit, 4));
    },
  },
  {
    name: 'lock hand-over, client',
    unit: 'holder',
    input: 'waiters',
    sizes: [4, 200],
    floor: PUT,
    prepare:
      ({ cluster: { client }, size, name }) =>
      () =>
        repeat(Math.max(400, 2 * size), () => client.lock(name, () => undefined), size),
  },
  {
    name: 'put with an idempotency key, client',
    unit: 'put',
    input: 'puts',
    sizes: [500, 10_000],
    floor: PUTS,
    since: '0.12.0',
    prepare:
      ({ cluster: { client }, size, name }) =>
      () =>
        repeat(size, (at) => client.put(`${name}/${at % 300}`, VALUE, { idempotencyKey: `${name}-${at}` }), CALLERS),
  },
  {
    name: 'submission of a put, client',
    unit: 'input',
    input: 'inputs',
    sizes: [50, 1_000],
    floor: PUT,
    since: '0.12.0',
    prepare({ cluster: { client, side }, size, name }) {
      const form = side.library.submission((text: string, once) => client.put(name, text, once));
      return () =>
        repeat(size, async (number) => {
          if (!(await form.submit(`${VALUE}${number}`))) throw new Error(form.problem);
        });
    },
  },
];

function largeValues(through: string, put: (trial: Trial, key: string, value: Buffer) => Promise<unknown>): Feature {
  return {
    name: `put of a large value, ${through}`,
    unit: 'KiB',
    input: 'KiB',
    sizes: [10, 1_000],
    sizeMax: 1_024,
    floor: WRITE,
    prepare: (trial) => async () =>
      trial.size * (await repeat(20, (at) => put(trial, `large/${at % 4}`, Buffer.alloc(1_024 * trial.size, at)))),
  };
}

export const LARGE_VALUE_ROWS: readonly Feature[] = [
  largeValues('client', ({ cluster }, key, value) => cluster.client.put(key, value)),
  largeValues('http', ({ cluster }, key, value) => cluster.http('PUT', `kv/${key}`, value)),
];
