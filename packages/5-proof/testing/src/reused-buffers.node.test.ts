// Each case runs twice. The second time, its caller overwrites every array as soon as a call has returned, and every
// array that it gets. Nothing else may differ.
import { compare, exists, type FlotillaClient, op } from '@flotilla/client';
import { defineMachine } from '@flotilla/machine';
import type { Database } from '@flotilla/sqlite-engine/internal/temporary';
import { expect, test } from 'vitest';
import { allOf, firstOf, withCluster } from '../test/machine-scene.js';

const blobs = defineMachine({
  initial: () => ({ blobs: [] as Uint8Array[] }),
  commands: { keep: (state, blob: Uint8Array) => (state.blobs.push(blob), blob) },
  queries: { all: (state) => state.blobs, echo: (_, blob: Uint8Array) => blob },
});
const files = {
  migrations: ['CREATE TABLE blobs (blob)'],
  commands: {
    keep: (db: Database, blob: Uint8Array) => db.prepare('INSERT INTO blobs VALUES (?) RETURNING blob').get(blob),
  },
  queries: {
    all: (db: Database) => db.prepare('SELECT * FROM blobs').all(),
    echo: (_: Database, blob: Uint8Array) => blob,
  },
};
const LINES = '{"key":"i1","value":"one"}\n{"key":"i2","value":"two"}\n';

/** Calls a function with arrays that are made from texts, and notes its result. */
type Call = <T>(call: (bytes: (text: string) => Uint8Array) => T | Promise<T>) => Promise<T>;

async function callInstance(client: FlotillaClient, call: Call): Promise<void> {
  const instance = client.machine<typeof blobs>().of('a');
  await call((b) => instance.keep(b('kept')));
  await call((b) => instance.echo(b('asked')));
  for (let round = 0; round < 2; round++) await call(() => instance.all());
}

const CASES: Record<string, (client: FlotillaClient, call: Call) => Promise<unknown>> = {
  async keys(client, call) {
    await call((b) => client.put(b('new'), b('x'.repeat(20_000)), { prevKv: true }));
    await call((b) => client.get(b('key')));
    await call((b) => client.expire(b('new'), 1e9));
    for (const method of ['add', 'min', 'max'] as const) await call((b) => client[method](b('number'), 3));
    await call((b) => client.keyspace('named').put(b('key'), b('named')));
    await call((b) => client.keyspace('named').get(b('key')));
    await call((b) => client.delete({ key: b('new'), end: b('nex') }, { prevKv: true }));
  },
  async ranges(client, call) {
    await call((b) => client.range({ prefix: b('ke') }));
    const pairs = await call((b) => client.scan({ prefix: b('ke') }, { bufferedPairsMax: 1 }));
    for (let page = 0; page < 5; page++) await call(() => pairs.next());
    const lines = await call((b) => client.exportLines({ prefix: b('ke') }));
    await call(() => allOf(lines));
  },
  async updates(client, call) {
    await Promise.all([1, 2, 3].map(() => call((b) => client.update(b('key'), (pair) => `${pair?.text()}!`))));
    await call(() => client.get('key')).then((seen) => call(() => client.get('key', { revision: seen!.modRevision })));
    const schema = {
      '~standard': {
        version: 1 as const,
        vendor: 'test',
        validate: async (value: unknown) => ({ value: value as number }),
      },
    };
    await call((b) => client.json(schema).put(b('json'), 1));
    await call((b) => client.json(schema).update(b('json'), (value = 0) => value + 1));
    await call((b) => client.json(schema).get(b('json')));
    const entries = await call((b) => client.json().scan({ prefix: b('json') }));
    await call(() => allOf(entries));
  },
  async transactions(client, call) {
    const condition = await call((b) => [compare(b('key'), 'value', '=', b('value'))].values());
    const steps = await call((b) => [op.put(b('key'), b('built')), op.get({ key: b('key') })].values());
    await call(() =>
      client
        .txn()
        .if(...condition)
        .do(...steps)
        .commit(),
    );
    await call((b) =>
      client
        .txn()
        .if(exists(b('key')))
        .do(op.put(b('key'), b('in')), op.get(b('key')))
        .commit(),
    );
    await call((b) =>
      client
        .keyspace('named')
        .txn()
        .do(op.put(b('key'), b('in')))
        .commit(),
    );
    await call(() => client.keyspace('named').get('key'));
  },
  async watches(client, call) {
    const watches = [await call((b) => client.watch(b('key'))), await call((b) => client.watch({ prefix: b('key') }))];
    await Promise.all(watches.map(({ started }) => started));
    await client.put('key', 'watched');
    for (const watch of watches) await call(() => firstOf(watch.events()));
    const view = await call((b) => client.follow({ prefix: b('key') }));
    await call(async () => [...(await firstOf(view)).keys()]);
  },
  async locks(client, call) {
    await call((b) => client.lock(b('lock'), { value: b('holder') }).then(({ name }) => name));
    await call((b) => client.tryLock(b('other'), { value: b('holder') }).then((lock) => lock?.name));
    await call((b) => client.contenders(b('lock')).then(([first]) => first?.value));
    await call(async () => (await client.contenders('other'))[0]?.value);
    const names = await call((b) => client.lockNames({ prefix: b('lo') }));
    await call(() => allOf(names));
    const leadership = await call((b) => client.elect(b('leader'), { value: b('first') }));
    const leaders = await call((b) => client.observe(b('leader')));
    await call(async () => (await firstOf(leaders))?.value);
    await call((b) => leadership.proclaim(b('second')));
    await call(async () => (await firstOf(client.observe('leader')))?.value);
  },
  async registrations(client, call) {
    const registration = await call((b) => client.register(b('here'), b('first')));
    await call(async () => (await client.get('here'))?.text());
    await call((b) => registration.update(b('second')));
    await call(async () => (await client.get('here'))?.text());
    const lease = await call((b) => client.lease({ key: b('leased') }));
    await client.put('leased', '', { lease: lease.id });
  },
  async imports(client) {
    const chunks = function* () {
      for (const letter of LINES) yield chunk.fill(letter.charCodeAt(0));
    };
    const chunk = new Uint8Array(1);
    await client.importLines(chunks());
    expect((await client.get('i2'))?.text()).toBe('two');
  },
  machines: callInstance,
  databases: callInstance,
};

/** What is comparable of a result. With `isHostile`, its arrays are overwritten afterwards. */
function noted(value: unknown, isHostile: boolean): unknown {
  if (value instanceof Uint8Array) {
    const text = Buffer.from(value).toString();
    if (isHostile) value.fill(63);
    return text;
  }
  if (typeof value !== 'object' || value === null) return typeof value === 'function' ? undefined : value;
  return Object.entries(value).map(([name, field]) => [name, noted(field, isHostile)]);
}

async function play(name: string, isHostile: boolean): Promise<unknown[]> {
  const notes: unknown[] = [];
  const call: Call = async (make) => {
    const given: Uint8Array[] = [];
    const result = make((text) => given[given.push(Buffer.from(text)) - 1]!);
    if (isHostile) for (const bytes of given) bytes.fill(63);
    const value = await result;
    const isHandle = value instanceof Object && (Symbol.asyncIterator in value || Symbol.asyncDispose in value);
    if (!isHandle) notes.push(noted(value, isHostile));
    return value;
  };
  await withCluster(name === 'databases' ? (files as never) : blobs, async ({ cluster }) => {
    const { client } = cluster;
    for (const key of ['key', 'key2', 'key3']) await client.put(key, 'value');
    // The first attempts fail, so that they are sent again.
    await cluster.crash(await cluster.leader('key'));
    await CASES[name]!(client, call);
    notes.push((await allOf(client.scan({ key: 'a', end: 'z' }))).map((pair) => [pair.keyText(), pair.text()]));
  });
  return notes;
}

test.for(Object.keys(CASES))('a caller may reuse the arrays of %s', async (name) => {
  expect(await play(name, true)).toEqual(await play(name, false));
});
