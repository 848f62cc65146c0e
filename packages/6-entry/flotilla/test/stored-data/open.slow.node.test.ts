// What any release has stored opens whole: its backups, and its folders after a kill, also with one voter lost.
import { join } from 'node:path';
import { choosePoint, restoreBackup } from '@flotilla/node/internal/server';
import type { Transport } from '@flotilla/transport';
import { describe, expect, onTestFinished, test } from 'vitest';
import { manualRuntime, until } from '../../../../1-basics/runtime/test/real-io.js';
import * as library from '../../src/index.js';
import { defineDatabase, replicateSqlite } from '../../src/sqlite.js';
import { account, Journal, MEMBERS, pairsOf, plain, SEEDS, shop, TENANTS } from './applications.mjs';
import { storedAddresses } from './stored-addresses.js';
import { LEVELS, unpack } from './unpack.js';

const { replicate, serve } = library;
const PATIENT = { timeoutMs: 60_000 };
const QUICK = { tickMs: 20, heartbeatMs: 40, electionTimeoutMs: 400, stopGraceMs: 0 };

/** Where a cluster's data comes from: the folders of some members, or a backup. */
type Source = readonly number[] | 'backup' | 'automatic';

type Values = Record<string, unknown>;
type Instance = Record<string, (...args: unknown[]) => Promise<unknown>>;
interface Keyed {
  of(key: string, options: object): Instance;
  follow(key: string): AsyncIterable<unknown>;
}
interface Rows {
  readonly orders: readonly object[];
  readonly log: readonly object[];
}

/** The voter that is lost differs between the releases. */
function sourcesOf(level: number, { hasAutomatic = false } = {}): Source[] {
  const folders = [[1, 2, 3], [1, 2, 3].filter((id) => id !== (level % 3) + 1)];
  return [...folders, ...(level >= 2 ? ['backup' as const] : []), ...(hasAutomatic ? ['automatic' as const] : [])];
}

async function open<Member extends { stop(): Promise<void> }>(
  folder: string,
  name: string,
  source: Source,
  start: (place: typeof QUICK & { folder: string; listen: string; transports: Transport[] }) => Promise<Member>,
): Promise<Member> {
  const newTransport = await storedAddresses();
  let places = [{ folder: join(folder, 'restored'), listen: SEEDS[0]!, seeds: SEEDS.slice(0, 1) }];
  if (typeof source === 'string') {
    const path = join(folder, `${name}.${source}`);
    const backup = source === 'backup' ? path : await choosePoint(path, {}, { signal: new AbortController().signal });
    await restoreBackup({ source: backup, dataFolder: places[0]!.folder, runtime: manualRuntime() });
  } else places = source.map((id) => ({ folder: join(folder, name, `${id}`), listen: SEEDS[id - 1]!, seeds: SEEDS }));
  const members = await Promise.all(places.map((place) => start({ ...QUICK, ...place, transports: [newTransport()] })));
  onTestFinished(async () => {
    await Promise.all(members.map((member) => member.stop()));
  });
  // The effects of a restored cluster wait for that.
  if (typeof source === 'string')
    await (await (members[0] as unknown as library.EmbeddedServer).client(PATIENT)).resumeEffects(PATIENT);
  return members[0]!;
}

const valuesOf = (pairs: Record<string, { value: unknown }>): Values =>
  Object.fromEntries(Object.entries(pairs).map(([key, { value }]) => [key, { value }]));

async function compareTenants(tenants: Keyed, rows: Record<string, Rows>, level: number): Promise<void> {
  for (const key of TENANTS) {
    const tenant = tenants.of(key, PATIENT);
    const read = async () => plain(await tenant['all']!()) as Rows;
    const { orders, log } = rows[key]!;
    const withTimer = level >= 9 ? [...log, { text: 'timer' }] : log;
    await until(async () => (await read()).log.length >= withTimer.length);
    expect(await read()).toEqual({ orders, log: withTimer });
    await tenant['order']!('later', 1);
    expect((await read()).orders).toEqual([...orders, expect.objectContaining({ id: 32, item: 'later' })]);
  }
}

test('a member of an early cluster serves nothing until a majority has raised the level', async () => {
  const { folder } = unpack(2, 'keys');
  const newTransport = await storedAddresses();
  const { node } = await open(folder, 'keys', [1], (place) => serve({ ...place, transports: [newTransport()] }));
  await until(() => node.lifecycle.phase === 'bootstrapping');
  for (const call of [() => node.proposeToGroup(1, Uint8Array.of(1)), () => node.readIndex(1), () => node.pauseMoves()])
    await expect(call()).rejects.toMatchObject({ code: 'NotReady' });
  await using client = await library.FlotillaClient.connect({
    endpoints: SEEDS.slice(0, 1),
    transports: [newTransport()],
  });
  await expect(client.get('key/1', { consistency: 'stale', timeoutMs: 3_000 })).rejects.toThrow('level 11');
  expect(node.status().clusterLevel).toBe(2);
});

describe('the logged calls of release 0.3', () => {
  const machine = account(library, 3, () => Promise.resolve('charged'));
  const edited = library.defineMachine({ initial: machine.initial, commands: {}, queries: machine.queries });

  test('stop a replica whose code lacks their command, which onFailed hears', async () => {
    const { folder } = unpack(3, 'machines');
    const { promise, resolve: onFailed } = Promise.withResolvers<unknown>();
    await open(folder, 'machines', [1, 2, 3], (place) => replicate({ ...place, machine: edited, onFailed }));
    expect(await promise).toMatchObject({ code: 'GroupStopped', message: expect.stringContaining('add') });
  });

  test('are saved as states by a program that stops at once, so that its code can then be edited', async () => {
    const { folder, expected } = unpack<{ states: Record<string, Values> }>(3, 'machines');
    const members: library.EmbeddedServer[] = [];
    await open(folder, 'machines', [1, 2, 3], async (place) => {
      const member = await replicate({ ...place, machine });
      members.push(member);
      return member;
    });
    await Promise.all(members.map((member) => member.ready()));
    await Promise.all(members.map((member) => member.stop()));

    const member = await open(folder, 'machines', [1, 2, 3], (place) => replicate({ ...place, machine: edited }));
    for (const [key, state] of Object.entries(expected.states))
      expect(plain(await (member as unknown as Keyed).of(key, PATIENT)['all']!())).toEqual(state);
  });
});

describe.each(LEVELS)('release 0.%i', (level) => {
  test.for(sourcesOf(level).map((source) => [source] as const))('keys, from %j', async ([source]) => {
    type Pairs = Record<string, { value: unknown; modRevision: number }>;
    const { folder, expected } = unpack<{ pairs: Pairs; orders: Pairs; tokenKey: string }>(level, 'keys');
    const client = await (await open(folder, 'keys', source, serve)).client(PATIENT);
    const withRevisions = source !== 'backup';
    const compared = (pairs: Pairs) => (withRevisions ? pairs : valuesOf(pairs));
    expect(await pairsOf(client, { withRevisions })).toEqual(compared(expected.pairs));
    // A backup leaves out the keys of leases.
    if (level >= 2) expect((await client.get('leased'))?.text()).toBe(withRevisions ? 'held' : undefined);
    if (level >= 3) {
      expect(await pairsOf(client.keyspace('orders'), { withRevisions })).toEqual(compared(expected.orders));
      expect((await client.get('key/kept', { withTtl: true }))?.ttlMs).toBeLessThanOrEqual(7 * 86_400_000);
      // Backups have had the token keys since level 4.
      const { keys } = await client.admin.tokens.list();
      expect(keys.map(({ id }) => id)).toEqual(withRevisions || level >= 4 ? [expected.tokenKey] : []);
    }
    if (level >= 4) await until(async () => (await client.get('expires')) === undefined);

    expect((await client.put('key/1', 'later')).revision).toBeGreaterThan(expected.pairs['key/1']!.modRevision);
    await client.lock('job', (lock) => client.keyspace('new').put('key', 'value', { lock, ttlMs: 60_000 }));
    expect((await client.keyspace('new').get('key'))?.text()).toBe('value');
  });

  test.for([[[1, 2, 3]], [[2, 3]]] as const)('one group, from %j', async ([ids]) => {
    const { folder, expected } = unpack<{ text: string }>(level, 'group');
    const newTransport = await storedAddresses();
    const start = (id: number): Promise<library.GroupServer> => {
      const place = { id, members: MEMBERS, folder: join(folder, 'group', `${id}`), transports: [newTransport()] };
      return replicate({ ...place, machine: new Journal(), tickMs: 20 });
    };
    const members = await Promise.all(ids.map(start));
    onTestFinished(async () => {
      await Promise.all(members.map((member) => member.stop()));
    });
    const { result } = await members[0]!.propose(Buffer.from('later'), PATIENT);
    expect(Buffer.from(result).toString()).toBe(`${expected.text}later`);
  });

  const withMachines = level >= 3 ? sourcesOf(level, { hasAutomatic: level >= 10 }) : [];
  test.for(withMachines.map((source) => [source] as const))('typed machines, from %j', async ([source]) => {
    const { folder, expected } = unpack<{ states: Record<string, Values>; rows: Record<string, Rows> }>(
      level,
      'machines',
    );
    const machine = account(library, level, () => Promise.resolve('charged'));
    const machines = level >= 9 ? { shop: defineDatabase(shop) } : {};
    const member = await open(folder, 'machines', source, (place) => replicate({ ...place, machine, machines }));
    const heard: Record<string, string[]> = {
      small: level >= 5 ? ['charged'] : [],
      large: [],
      größe: level >= 4 ? ['timer'] : [],
    };
    for (const [key, state] of Object.entries(expected.states)) {
      const instance = (member as unknown as Keyed).of(key, PATIENT);
      const read = async () => plain(await instance['all']!()) as { heard: string[] };
      await until(async () => (await read()).heard.length >= heard[key]!.length);
      expect(await read()).toEqual({ ...state, heard: heard[key] });
      // A follower decodes the stored keys itself, also those of a former format.
      const followed = (member as unknown as Keyed).follow(key)[Symbol.asyncIterator]();
      expect(plain((await followed.next()).value)).toEqual({ ...state, heard: heard[key] });
      await followed.return?.();
      expect(await instance['add']!(4, 'later')).toBe((state['total'] as number) + 4);
    }
    if (level >= 7) {
      const found = (await member.client()).machine().find('byOwner', { equals: 'owner of large', ...PATIENT });
      expect((await found.page()).items).toEqual(['large']);
    }
    if (level >= 9) await compareTenants(member.machine('shop') as unknown as Keyed, expected.rows, level);
  });

  test.for((level >= 8 ? sourcesOf(level) : []).map((source) => [source] as const))(
    'tenants, from %j',
    async ([source]) => {
      const { folder, expected } = unpack<{ rows: Record<string, Rows> }>(level, 'tenants');
      const member = await open(folder, 'tenants', source, (place) =>
        replicateSqlite({ ...place, ...shop, numGroups: 2 }),
      );
      await compareTenants(member as unknown as Keyed, expected.rows, level);
    },
  );
});
