import { defineMachine } from '@flotilla/machine';
import { expect, test } from 'vitest';
import { withCluster } from '../test/machine-scene.js';

const HOUR_MS = 3_600_000;
/** So that hours pass quickly. */
const RARE_TICKS = { numGroups: 1, tickMs: 1_000, heartbeatMs: 1_000, electionTimeoutMs: 10_000 };

const room = defineMachine({
  initial: () => ({ lines: ['x'.repeat(10_000)] }),
  commands: {
    post: (state, line: string) => void state.lines.push(line),
    forget: (state) => void state.lines.pop(),
  },
});

test('an erasure names a server that is down, and clients go on', () =>
  withCluster(room, async ({ cluster }) => {
    const { revision } = await cluster.client.put('a', 'secret');
    await cluster.client.delete('a');
    await cluster.crash('n3');
    const { nodeId: other } = cluster.node('n2');
    const { missed } = await cluster.client.admin.erase();
    expect(missed).toMatchObject([{ groups: [1] }]);
    expect([cluster.node('n1').nodeId, other]).not.toContain(missed[0]!.node);
    await expect(cluster.client.get('a', { revision })).rejects.toMatchObject({ code: 'Compacted' });
    await cluster.client.put('a', 'next');
    await cluster.restart('n3');
    expect(await cluster.client.admin.erase()).toEqual({ missed: [] });
  }));

test('an erasure names the voters of a group without a leader', () =>
  withCluster(room, async ({ cluster, wait }) => {
    await Promise.all([cluster.crash('n2'), cluster.crash('n3')]);
    await wait(5_000);
    const { missed } = await cluster.client.admin.erase();
    expect(new Set(missed.filter(({ groups }) => groups.includes(1)).map(({ node }) => node)).size).toBe(3);
  }));

test('without a call, a deleted key and a deleted line leave after a week, also across a restart', () =>
  withCluster(
    room,
    async ({ cluster, wait }) => {
      const db = cluster.client;
      await wait(30_000);
      const { revision } = await db.put('a', 'secret');
      await db.delete('a');
      for (const line of ['first', 'secret']) await cluster.of('lobby').post(line);
      await cluster.of('lobby').forget();
      const hasLine = async (): Promise<boolean> =>
        (await db.range({ prefix: '_machine/' })).kvs.some(({ value }) =>
          new TextDecoder().decode(value).includes('secret'),
        );
      expect(await hasLine()).toBe(true);
      await wait(HOUR_MS);
      expect(await hasLine()).toBe(false);
      await cluster.advance(6 * 24 * HOUR_MS);
      await wait(HOUR_MS);
      expect((await db.get('a', { revision }))?.text()).toBe('secret');
      await cluster.stopNode('n1');
      await cluster.restart('n1');
      await wait(30_000);
      await cluster.advance(24 * HOUR_MS);
      await wait(HOUR_MS);
      await expect(db.get('a', { revision })).rejects.toMatchObject({ code: 'Compacted' });
      const { firstIndex, appliedIndex } = cluster.node('n1').groupStatus(1);
      expect(firstIndex).toBe(appliedIndex + 1);
      expect((await db.admin.stores(cluster.node('n1').status().addresses[0]!))[0]!.keys).toBe(2);
    },
    { nodes: 1, config: RARE_TICKS },
    4 * HOUR_MS,
  ));

test('an erasure neither ends a session nor a watch that is up to date', () =>
  withCluster(room, async ({ cluster, wait }) => {
    const db = await cluster.connect();
    const events = db.watch('a')[Symbol.asyncIterator]();
    const first = events.next();
    await wait(500);
    await db.put('a', 'first');
    await first;
    await cluster.client.admin.erase();
    for (const name of cluster.names) cluster.network.breakConnections('client', name);
    await wait(3_000);
    await db.put('a', 'second');
    expect((await events.next()).done).toBe(false);
  }));
