import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { utf8Encode } from '@flotilla/bytes/internal';
import type { FlotillaClient } from '@flotilla/client';
import { backupStream } from '@flotilla/client/internal/backup';
import { notReady } from '@flotilla/errors/internal';
import { temporaryFolder } from '@flotilla/fleet';
import { defineMachine } from '@flotilla/machine';
import { timerIdOf } from '@flotilla/machine-format/internal';
import { headKeyOf } from '@flotilla/protocol/internal';
import { LocalCluster } from '@flotilla/testing';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { steppedRuntime } from '../../../../packages/1-basics/runtime/test/stepped-runtime.js';
import { until } from '../../../../packages/1-basics/runtime/test/real-io.js';
import { restoreInstance } from './restore-instance.js';
import { checkScope, planKeys, restoreKeys, savedKeys } from './restore-keys.js';
import { savedInstance } from './saved-instance.js';
import { SavedPairs } from './saved-pairs.js';

const HOUR_MS = 3_600_000;
const { signal } = new AbortController();
/** The effects that may end. */
const released = new Set<string>();

const note = defineMachine({
  initial: () => ({ label: '', text: '', heard: [] as string[] }),
  commands: {
    write: (state, label: string, text: string) => void Object.assign(state, { label, text: state.text + text }),
    plan(_, inMs: number, count: number) {
      for (let at = 0; at < count; at++) this.schedule(this.now + inMs, 'hear', 'timer');
    },
    order(_, name: string) {
      this.effect('wait', [name], { done: 'hear' });
    },
    hear: (state, what: string) => void state.heard.push(what),
  },
  queries: { summary: ({ label, text, heard }) => ({ label, length: text.length, heard }) },
  effects: {
    async wait(name: string) {
      await until(() => released.has(name));
      return name;
    },
  },
  indexes: { byLabel: (state) => state.label },
});

let cluster: Awaited<ReturnType<typeof start>>;
let client: FlotillaClient;
const runtime = steppedRuntime();
const start = () => LocalCluster.start({ machines: { note }, runtime, config: { numGroups: 2 } });
beforeAll(async () => {
  cluster = await start();
  ({ client } = cluster);
});
// A restore compares the deadlines of keys with the time of its own computer.
beforeEach(() => void vi.spyOn(Date, 'now').mockImplementation(runtime.wallClock));
afterAll(() => cluster.stop().finally(() => runtime[Symbol.asyncDispose]()));

async function backUp(): Promise<SavedPairs> {
  const folder = await temporaryFolder();
  const file = join(folder.path, 'backup');
  await writeFile(
    file,
    backupStream(async () => client, { software: 'test' }),
  );
  const backup = await SavedPairs.open(file, { signal });
  onTestFinished(async () => {
    await backup[Symbol.asyncDispose]();
    await folder[Symbol.asyncDispose]();
  });
  return backup;
}

async function plan(backup: SavedPairs, prefix: string, { keyspace = '', onlyMissing = false } = {}) {
  const scope = { keyspace: keyspace || 0, prefix: utf8Encode(prefix) };
  const store = keyspace === '' ? client : client.keyspace(keyspace);
  const made = await planKeys(store, scope, (await savedKeys(backup, scope)).pairs, { onlyMissing, signal });
  return { ...made, run: () => restoreKeys(store, made, { signal }) };
}

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) found.push(item);
  return found;
}

async function textsOf(prefix: string, store: Pick<FlotillaClient, 'scan'> = client) {
  const pairs = await all(store.scan({ prefix }));
  return Object.fromEntries(pairs.map((pair) => [pair.keyText().slice(prefix.length), pair.text()]));
}

async function restore(backup: SavedPairs, key: string) {
  const headKey = headKeyOf(key, 'note');
  return await restoreInstance({ client, headKey, signal }, (await savedInstance(backup, headKey))!);
}

test('only the keys that differ are written, and one that changes meanwhile is left alone', async () => {
  for (const key of ['same', 'changed', 'deleted', 'raced']) await client.put(`a/${key}`, 'old');
  await client.put('a/expires', 'old', { ttlMs: HOUR_MS });
  await client.put('b', 'old');
  const backup = await backUp();
  for (const key of ['a/changed', 'a/added', 'a/raced', 'b']) await client.put(key, 'new');
  await client.put('a/expires', 'old');
  await client.delete('a/deleted');
  expect((await plan(backup, 'a/', { onlyMissing: true })).counts).toEqual({ created: 1, replaced: 0, deleted: 0 });

  const { run, unchanged } = await plan(backup, 'a/');
  await client.put('a/raced', 'newer');
  expect({ ...(await run()), unchanged }).toEqual({ created: 1, replaced: 2, deleted: 1, conflicts: 1, unchanged: 1 });
  expect(await textsOf('a/')).toEqual({ same: 'old', changed: 'old', deleted: 'old', expires: 'old', raced: 'newer' });
  expect((await client.get('a/expires', { withTtl: true }))?.ttlMs).toBeGreaterThan(HOUR_MS / 2);
  expect((await client.get('b'))?.text()).toBe('new');
  expect((await plan(backup, 'a/')).changes).toHaveLength(1);
});

test('a dropped keyspace comes back by its name, without leased and expired keys', async () => {
  const shop = client.keyspace('shöp');
  await shop.put('kept', 'old');
  await shop.put('short', 'old', { ttlMs: HOUR_MS });
  {
    await using lease = await shop.lease();
    await shop.put('leased', 'old', { lease: lease.id });
    await client.keyspace('other').put('kept', 'other');
    const backup = await backUp();
    await client.keyspaces.drop('shöp');
    const later = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 2 * HOUR_MS);
    const { run, skipped } = await plan(backup, '', { keyspace: 'shöp' }).finally(() =>
      later.mockImplementation(runtime.wallClock),
    );
    await run();
    expect(skipped).toEqual({ leased: 1, expired: 1, reserved: 0 });
    expect((await plan(backup, '', { keyspace: 'unknown' })).changes).toEqual([]);
  }
  expect(await textsOf('', shop)).toEqual({ kept: 'old' });
});

test('a restore of keys leaves machines and locks alone', async () => {
  const backup = await backUp();
  await cluster.machine('note').of('spared').write('new', '');
  await using _ = await client.lock('spared');
  const { changes, skipped } = await plan(backup, '');
  expect([changes, skipped.reserved > 1]).toEqual([[], true]);
  const refusal = expect.objectContaining({ code: 'InvalidArgument' });
  expect(() => checkScope({ keyspace: 0, prefix: utf8Encode('_machine/note/') })).toThrow(refusal);
});

test.each([
  ['small', 1, 0],
  ['medium', 1, 20_000],
  ['large', 4, 500_000],
])('calls, followers and searches see a restored %s state', async (key, writes, length) => {
  const notes = cluster.machine('note');
  for (let at = 0; at < writes; at++) await notes.of(key).write(`old ${key}`, 'o'.repeat(length));
  const backup = await backUp();
  await notes.of(key).write(`new ${key}`, 'n'.repeat(10_000));
  const states = notes.follow(key)[Symbol.asyncIterator]();
  const summaries = notes.follow(key, { query: 'summary' })[Symbol.asyncIterator]();
  await Promise.all([states.next(), summaries.next()]);

  await restore(backup, key);
  const old = { label: `old ${key}`, length: writes * length, heard: [] };
  expect((await states.next()).value).toEqual({ label: old.label, text: 'o'.repeat(old.length), heard: [] });
  expect((await summaries.next()).value).toEqual(old);
  await Promise.all([states.return?.(), summaries.return?.()]);
  const found = (label: string) => all(notes.find('byLabel', { equals: `${label} ${key}` }));
  expect([await found('old'), await found('new')]).toEqual([[key], []]);
  await notes.of(key).write('next', '!');
  expect(await notes.of(key).summary()).toMatchObject({ length: old.length + 1 });
});

test('timers wait again or are set aside, and only the effects of the backup reach the restored state', async () => {
  const notes = cluster.machine('note');
  const instance = notes.of('busy');
  await instance.plan(HOUR_MS, 1);
  await instance.plan(9 * HOUR_MS, 1_000);
  await Promise.all([instance.order('goes on'), instance.order('ends')]);
  const backup = await backUp();
  await Promise.all([instance.plan(5 * HOUR_MS, 3), instance.order('later')]);
  released.add('ends');
  await until(async () => (await instance.summary()).heard.length === 1);

  const headKey = headKeyOf('busy', 'note');
  const saved = (await savedInstance(backup, headKey))!;
  // The first timer has become due.
  const timers = new Map(Array.from(saved.work.timers, ([id, call], at) => [at === 0 ? timerIdOf(1, 0) : id, call]));
  for (let times = 0; times < 2; times++) {
    const report = await restoreInstance({ client, headKey, signal }, { ...saved, work: { ...saved.work, timers } });
    expect(report).toMatchObject({ timerCount: 1_000, setAside: [{ command: 'hear' }] });
    expect(report.effects.map(({ args, hasEnded }) => [args?.[0], hasEnded]).sort()).toEqual([
      ['ends', true],
      ['goes on', false],
    ]);
  }
  const stored = await client.range({ prefix: `${headKey}/timer/` }, { countOnly: true });
  expect([stored.count, (await notes.show('busy'))?.timerCount]).toEqual([1_000, 1_000]);
  released.add('goes on').add('later');
  await cluster.idle();
  expect((await instance.summary()).heard).toEqual(['goes on']);
  await notes.retryWork('busy', timerIdOf(1, 0));
  await cluster.idle();
  expect((await instance.summary()).heard).toEqual(['goes on', 'timer']);
});

test('a removed or damaged instance comes back, and a failed restore changes nothing', async () => {
  const notes = cluster.machine('note');
  for (let at = 0; at < 2; at++) await notes.of('lost').write('old', 'o'.repeat(500_000));
  const backup = await backUp();
  expect(await savedInstance(backup, headKeyOf('los', 'note'))).toBeUndefined();
  await notes.remove('lost');
  const refused = vi.spyOn(client, 'txn').mockImplementation(() => {
    throw notReady('refused');
  });
  await expect(restore(backup, 'lost').finally(() => refused.mockRestore())).rejects.toMatchObject({
    code: 'NotReady',
  });
  expect((await client.range({ prefix: headKeyOf('lost', 'note') }, { countOnly: true })).count).toBe(0);
  await restore(backup, 'lost');
  await client.put(headKeyOf('lost', 'note'), 'garbage');
  await restore(backup, 'lost');
  expect(await notes.of('lost').summary()).toMatchObject({ label: 'old', length: 1_000_000 });
});
