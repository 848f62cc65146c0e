import { expect, test } from 'vitest';
import { withManyGroups } from './many-groups.js';
import { OneAddress, valuesOf } from './one-address.js';

const ALL = { prefix: 'k' };

test.each(['direct', 'relayed'] as const)(
  'a %s watch gets each event once through a split, a move and a crash',
  (way) =>
    withManyGroups(way, async ({ world, db }) => {
      const written: string[] = [];
      const write = () =>
        Promise.all(
          Array.from({ length: 40 }, (_, at) => db.put(`k${at}`, `${written.push(`${written.length}`) - 1}`)),
        );
      const { cursor } = await db.range(ALL);
      const seen = await valuesOf(db.watch(ALL));
      const { node } = world.all[0]!;
      const move = () => {
        const { voters } = node.routing().groups.get(2)!;
        const spare = world.all.find((server) => !voters.includes(server.node.nodeId))!;
        return node.members.remove(voters.find((voter) => voter !== node.nodeId && voter !== spare.node.nodeId)!);
      };
      // Groups fall asleep after five seconds without events.
      for (const fault of [() => world.pass(6_000), () => node.split(1), move, () => world.running.at(-1)!.crash()]) {
        await Promise.all([fault(), write()]);
        await write();
      }
      const late = await valuesOf(db.watch(ALL, { cursor: cursor! }));
      await world.pass(6_000);
      expect([seen.toSorted(), late.toSorted()]).toEqual([written.toSorted(), written.toSorted()]);
    }),
);

test.each(['direct', 'relayed'] as const)(
  'a %s watch counts once on each server, and is quiet while nothing changes',
  (way) =>
    withManyGroups(way, async ({ world, db, received }) => {
      await db.range(ALL);
      const watch = db.watch(ALL);
      await watch.started;
      await world.pass(6_000);
      expect(Math.max(...world.all.map(({ endpoint }) => endpoint.stats.watches))).toBe(1);
      const [before, cursor] = [received(), watch.cursor];
      await world.pass(5_000);
      expect(received() - before).toBeLessThan(200);
      await db.put('other', '');
      await world.pass(11_000);
      expect(watch.cursor).not.toBe(cursor);
      watch.close();
      await world.pass(100);
      expect(world.watches).toBe(0);
    }),
);

test('each batch comes with a cursor, also while groups are starting', () =>
  withManyGroups('direct', async ({ world, db }) => {
    const { cursor } = await db.range(ALL);
    await Promise.all(Array.from({ length: 40 }, (_, at) => db.put(`k${at}`, '')));
    await world.running.at(-1)!.crash();
    const watches = [db.watch(ALL, { cursor: cursor! }), db.watch(ALL)];
    const cursors = watches.map(async (watch) => {
      for await (const _ of watch) return watch.cursor;
      return undefined;
    });
    for (let at = 0; at < 40; at++) await db.put(`k${at}`, '');
    expect(await Promise.all(cursors)).toEqual([expect.any(String), expect.any(String)]);
  }));

test('watches of so many groups that they start in turns answer a request for progress that came before', () =>
  OneAddress.run(
    async (world) => {
      const { db } = await world.visit(world.all.slice(0, 1), { token: world.sign('visitor') });
      const watches = Array.from({ length: 10 }, () => db.watch(ALL));
      await world.pass(0);
      watches.at(-1)!.requestProgress();
      const groups = new Set<number>();
      for await (const { group } of watches.at(-1)!) if (groups.add(group).size === 70) break;
      await Promise.all(watches.map(({ started }) => started));
    },
    {},
    70,
  ));

test('beyond the limit of a connection, watches and locks fail with an error that names it', () =>
  withManyGroups(
    'direct',
    async ({ world, db }) => {
      await db.range(ALL);
      await Promise.all([db.watch(ALL).started, db.watch(ALL).started]);
      const refusal = { code: 'Overloaded', details: { resource: 'watches on one connection', limit: 2 } };
      await expect(db.watch(ALL).started).rejects.toMatchObject(refusal);
      await (await world.visit(world.all)).db.lock('job');
      await expect(db.lock('job')).rejects.toMatchObject(refusal);
    },
    { limits: { watchesMax: 2 } },
  ));
