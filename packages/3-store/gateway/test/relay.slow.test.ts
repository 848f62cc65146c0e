import { op } from '@flotilla/client';
import { expect, test } from 'vitest';
import { OneAddress, valuesOf } from './one-address.js';

const KEYS = Array.from({ length: 20 }, (_, at) => `k${at + 10}`);

test('one server answers for all keys at once, through splits and new leaders, while other dials hang', () =>
  OneAddress.run(async (world) => {
    const { group, server } = world.farFrom('k10');
    const begun = world.runtime.now();
    const { db } = await world.visit([server]);
    const seen = await valuesOf(db.watch({ prefix: 'k' }));
    await Promise.all(KEYS.map((key) => db.put(key, key)));
    for (const consistency of ['linearizable', 'follower', 'stale'] as const) {
      expect((await db.get('k10', { consistency }))?.text()).toBe('k10');
      const scanned = [];
      for await (const pair of db.scan({ prefix: 'k' }, { consistency, bufferedPairsMax: 3 }))
        scanned.push(pair.text());
      expect(scanned).toEqual(KEYS);
    }
    await db.txn().do(op.put('{k10}a', ''), op.put('{k10}b', '')).commit();
    const lock = await db.lock('l', { ttlMs: 3_000 });
    expect(world.runtime.now() - begun).toBeLessThan(500);

    let bytes = 0;
    for await (const { pairs } of db.exportGroup(group)) bytes += pairs.length;
    expect(bytes).toBeGreaterThan(0);
    const leader = world.leader(group)!.node;
    await db.admin.transfer(
      group,
      leader.groupStatus(group).members.find((id) => id !== leader.nodeId)!,
    );
    await db.admin.split(group);
    await Promise.all(KEYS.map((key) => db.put(key, `${key}!`)));
    await world.pass(6_000);
    expect(seen.toSorted()).toEqual(KEYS.flatMap((key) => [key, `${key}!`]));
    expect(lock.signal.aborted).toBe(false);
    await db.close();
    await world.pass(100);
    expect(world.watches).toBe(0);
  }));

test('a client leaves the relay once it reaches the leader', () =>
  OneAddress.run(async (world) => {
    const { server } = world.farFrom('k');
    let isOpen = false;
    const { db, host } = await world.visit([server], {}, () => isOpen);
    const seen = await valuesOf(db.watch('k'));
    expect(server.endpoint.stats.watches).toBe(1);
    isOpen = true;
    await world.pass(21_000);
    expect(server.endpoint.stats.watches).toBe(0);
    world.network.disconnect(host, server.name);
    await db.put('k', 'v', { timeoutMs: 100 });
    await world.pass(10);
    expect(seen).toEqual(['v']);
  }));

test.each(['killed', 'frozen', 'cut off from the others'])(
  'writes, watches and locks go on when the server behind a load balancer is %s',
  (fault) =>
    OneAddress.run(async (world) => {
      const { server } = world.farFrom('n');
      const others = world.all.filter((other) => other !== server);
      const { db, dialled } = await world.visit([server, ...others], { token: world.sign('ada') });
      const seen = await valuesOf(db.watch('n'));
      const lock = await db.lock('l');
      expect(dialled).toHaveLength(1);
      for (let count = 1; count <= 10; count++) {
        const added = db.add('n', 1);
        if (count === 5) {
          await world.pass(3);
          if (fault === 'cut off from the others')
            world.network.partition([[server.name], others.map(({ name }) => name)]);
          else server.powerCut('process', { peers: fault === 'killed' ? 'reset' : 'silence' });
        }
        expect(await added).toBe(count);
      }
      await world.pass(12_000);
      expect(seen).toEqual(Array.from({ length: 10 }, (_, at) => String(at + 1)));
      expect(lock.signal.aborted).toBe(false);
      expect(new Set(dialled).size).toBe(1);
    }),
);

test('a write whose hop is lost has an unknown outcome, unless its session repeats it', () =>
  OneAddress.run(async (world) => {
    const { group, server } = world.farFrom('n');
    for (const sessions of ['off', 'on'] as const) {
      const { db } = await world.visit([server], { sessions });
      await db.put('n', '0');
      const added = db.add('n', 1).catch((error) => error.outcome);
      await world.pass(2.5);
      world.network.breakConnections(server.name, world.leader(group)!.name);
      expect(await added).toBe(sessions === 'on' ? 1 : 'unknown');
      expect((await db.get('n'))?.text()).toBe('1');
    }
  }));

test('the gate checks what is relayed, and ends a relayed watch with its token', () =>
  OneAddress.run(async (world) => {
    const { server } = world.farFrom('k');
    const token = world.sign('ada', [{ prefix: 'k', allow: ['read'] }], 2_000);
    const { db } = await world.visit([server], { token });
    await expect(db.put('k', '')).rejects.toMatchObject({ code: 'PermissionDenied' });
    expect(world.warnings).toMatchObject([{ event: 'access.refused', subject: 'ada', code: 'PermissionDenied' }]);
    await valuesOf(db.watch('k'));
    expect(world.watches).toBe(2);
    await world.pass(2_100);
    expect(world.watches).toBe(0);
  }));
