import { op } from '@flotilla/client';
import { SESSION_GENERATION_MS } from '@flotilla/wire/internal';
import { expect, test } from 'vitest';
import type { KvWorldNode } from '../../kv/test/kv-world.js';
import { OneAddress } from './one-address.js';

const KEYS = Array.from({ length: 40 }, (_, at) => `key${at}`);

/** Runs a test once every server knows the generations of all groups. */
function withGenerations(body: (world: OneAddress) => Promise<void>): Promise<void> {
  return OneAddress.run(async (world) => {
    const knowsAll = ({ node }: KvWorldNode) =>
      world.dataGroups().every((group) => node.sessionGeneration(group) !== 0);
    while (!world.all.every(knowsAll)) await world.pass(100);
    await body(world);
  });
}

function overLeaders(world: OneAddress, count: (leader: KvWorldNode, group: number) => number): number {
  return world.dataGroups().reduce((sum, group) => sum + count(world.leader(group)!, group), 0);
}

const entriesOf = (world: OneAddress) => overLeaders(world, ({ node }, group) => node.groupStatus(group).lastIndex);
const sessionsOf = (world: OneAddress) =>
  overLeaders(world, ({ groups }, group) => new Map(groups.sessionTables()).get(group)!.size);

/** Puts the next client a round trip of 200 ms from a server. Returns the time. */
function farNextClient(world: OneAddress, server: KvWorldNode): number {
  const host = world.nextClientName().replace(/\d+$/, (number) => String(Number(number) + 1));
  world.network.setLatency(100, host, server.name);
  world.network.setLatency(100, server.name, host);
  return world.runtime.now();
}

test('each first write is one entry, and a client has one session in each group', () =>
  withGenerations(async (world) => {
    const { db } = await world.visit([world.farFrom('key0').server]);
    const before = entriesOf(world);
    for (const key of KEYS) await db.put(key, 'x');
    await db.txn().do(op.put('{t}a', ''), op.put('{t}b', '')).commit();
    expect(entriesOf(world) - before).toBe(KEYS.length + 1);
    expect(sessionsOf(world)).toBe(world.dataGroups().length);
    await db.close();
    await world.pass(100);
    expect(sessionsOf(world)).toBe(0);
  }));

test('a distant client connects and writes in three round trips, and takes and releases a lock in two', () =>
  withGenerations(async (world) => {
    const { server } = world.farFrom('key0');
    const roundTripsOf = async (work: () => Promise<unknown>): Promise<number> => {
      const begun = world.runtime.now();
      await work();
      return Math.round((world.runtime.now() - begun) / 200);
    };
    farNextClient(world, server);
    const visit = world.visit([server]);
    expect(await roundTripsOf(async () => (await visit).db.put('key0', 'x'))).toBe(3);
    expect(await roundTripsOf(async () => (await visit).db.lock('l', () => undefined))).toBe(2);
  }));

test.for([
  ['short', 0, 3],
  ['too long for the hello', 5_000, 4],
] as const)('a distant client connects and writes with a token that is %s', ([, padding, roundTrips]) =>
  withGenerations(async (world) => {
    const { server } = world.farFrom('key0');
    const begun = farNextClient(world, server);
    const { db } = await world.visit([server], { token: world.sign('ada') + 'c'.repeat(padding) });
    await db.put('key0', 'x');
    expect(Math.round((world.runtime.now() - begun) / 200)).toBe(roundTrips);
  }),
);

test.each(['before', 'after'])('a first write is applied once if its leader dies %s the others have it', (when) =>
  withGenerations(async (world) => {
    const { group, server } = world.farFrom('n');
    const { db } = await world.visit([server]);
    const leader = world.leader(group)!;
    const { lastIndex } = leader.node.groupStatus(group);
    for (const { name } of world.all.filter((each) => each !== leader && each !== server)) {
      if (when === 'before') world.network.cut(leader.name, name);
      else world.network.cut(name, leader.name);
    }
    const added = db.add('n', 1);
    await world.pass(50);
    expect(leader.node.groupStatus(group).lastIndex).toBe(lastIndex + 1);
    leader.crash();
    expect(await added).toBe(1);
    expect((await db.get('n'))?.version).toBe(1);
  }),
);

test('groups forget ended sessions, and a client that stays keeps writing in one entry', () =>
  withGenerations(async (world) => {
    const { group, server } = world.farFrom('key0');
    const first = server.node.sessionGeneration(group);
    const [staying, leaving] = [await world.visit([server]), await world.visit([server])];
    await leaving.db.put('key0', 'x');
    await leaving.db.close();
    await world.pass(2 * SESSION_GENERATION_MS + 5_000);
    expect(server.node.sessionGeneration(group)).toBe(first + 2);
    const before = entriesOf(world);
    await staying.db.put('key0', 'y');
    expect(entriesOf(world) - before).toBe(1);
  }));

test('a write that names a closed generation is applied in a registered session', () =>
  withGenerations(async (world) => {
    const { group, server } = world.farFrom('n');
    const closed = server.node.sessionGeneration(group) - 1;
    server.node.sessionGeneration = () => closed;
    const { db } = await world.visit([server]);
    expect(await db.add('n', 1)).toBe(1);
  }));
