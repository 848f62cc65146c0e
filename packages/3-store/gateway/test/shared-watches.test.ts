import { inScope, op } from '@flotilla/client/internal';
import { expect, test } from 'vitest';
import { OneAddress, valuesOf } from './one-address.js';

const RANGE = { prefix: '{k}' };

test('visitors share one watch on the leader, each from its own start and for as long as its own token allows', () =>
  OneAddress.run(async (world) => {
    const { server } = world.farFrom('k');
    const visit = async (...token: Parameters<OneAddress['sign']>) =>
      (await world.visit([server], { token: world.sign(...token) })).db;
    const upstream = () => world.watches - server.endpoint.stats.watches;
    const db = await visit('writer');
    const first = await valuesOf((await visit('first', undefined, 2_000)).watch(RANGE));
    const { revision } = await db.put('{k}1', 'a');
    const fromPast = await valuesOf((await visit('past')).watch(RANGE, { startRevision: revision }));
    const fromNow = await valuesOf((await visit('now')).watch(RANGE));
    const stranger = await visit('stranger', [{ prefix: 'other', allow: ['read'] }]);
    await expect(stranger.watch(RANGE).started).rejects.toMatchObject({ code: 'PermissionDenied' });
    expect(upstream()).toBe(1);

    const fromFuture = await valuesOf(db.watch(RANGE, { startRevision: revision + 2 }));
    const deletes = await valuesOf(db.watch(RANGE, { filters: ['put'] }));
    await db.put('{k}1', 'b');
    await world.pass(2_000);
    await db.put('{k}1', 'c');
    for (const other of world.all) if (other !== server) world.network.breakConnections(server.name, other.name);
    await db.put('{k}1', 'd');
    await world.pass(1_000);
    expect([first, fromPast, fromNow, fromFuture, deletes].map((seen) => seen.join(''))).toEqual([
      'ab',
      'abcd',
      'bcd',
      'cd',
      '',
    ]);
    expect(upstream()).toBe(2);
  }));

test('watches that join while long revisions arrive get each event once, and progress goes to the one that asked', () =>
  OneAddress.run(async (world) => {
    const { server } = world.farFrom('k');
    const { db } = await world.visit([server]);
    const { revision } = await db.put('{k}', '');
    const written: string[] = [];
    const watches = [];
    for (let round = 0; round < 4; round++) {
      const values = [0, 1, 2].map((at) => `${round}${at}`);
      written.push(...values);
      watches.push(valuesOf(db.watch(RANGE, { startRevision: revision + 1 })));
      await db
        .txn()
        .do(...values.map((value) => op.put(`{k}${value}`, value.padEnd(70_000))))
        .commit();
    }
    await world.pass(1_000);
    for (const seen of await Promise.all(watches)) expect(seen.map((value) => value.trim())).toEqual(written);

    const asking = db.watch(RANGE);
    await asking.started;
    const unwatched = await db.put('k', '');
    asking.requestProgress();
    expect((await asking[Symbol.asyncIterator]().next()).value).toMatchObject({
      revision: unwatched.revision,
      events: [],
    });
    expect(world.watches - server.endpoint.stats.watches).toBe(1);
    await db.close();
    await world.pass(100);
    expect(world.watches).toBe(0);
  }));

test('the watches of HTTP visitors share one on the leader too', () =>
  OneAddress.run(async (world) => {
    const { group } = world.farFrom('k');
    const leader = world.leader(group)!;
    const follower = world.all.find((node) => node !== leader && node.groups.machine(group) !== undefined)!;
    const own = await world.gateways.get(follower)!.client();
    await own.put('k', 'before');
    const seen = await Promise.all(
      [1, 2, 3].map(() => valuesOf(inScope(own, { principal: { gate: undefined } }).watch('k'))),
    );
    await own.put('k', 'v');
    await world.pass(100);
    expect(seen).toEqual([['v'], ['v'], ['v']]);
    expect(leader.endpoint.stats.watches).toBe(1);
  }));
