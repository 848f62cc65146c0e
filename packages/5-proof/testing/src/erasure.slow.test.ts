import { concat } from '@flotilla/bytes';
import type { FlotillaClient } from '@flotilla/client';
import { defineMachine } from '@flotilla/machine';
import { expect, test, vi } from 'vitest';
import { allOf, firstOf, withCluster } from '../test/machine-scene.js';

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

test.each([
  { changes: 8, groups: [] },
  { changes: Infinity, groups: [1, 1, 1] },
])('an erasure whose leader changes $changes times misses the groups $groups', ({ changes, groups }) =>
  withCluster(room, async ({ cluster, wait, lead }) => {
    await lead('n1');
    let hasEnded = false;
    const erased = cluster.client.admin.erase().finally(() => (hasEnded = true));
    // Each leader is deposed while it waits for clients.
    for (let change = 0; change < changes; change++) {
      await wait(4_000);
      if (hasEnded) break;
      await lead(change % 2 === 0 ? 'n2' : 'n3');
      await wait(3_000);
    }
    expect((await erased).missed.flatMap((missed) => missed.groups)).toEqual(groups);
  }),
);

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
      // Two keys are of the instance, and two are the records of the machine's deploys and calls.
      expect((await db.admin.stores(cluster.node('n1').status().addresses[0]!))[0]!.keys).toBe(4);
    },
    { nodes: 1, config: RARE_TICKS },
    4 * HOUR_MS,
  ));

test('a delete up to which a client has compacted leaves after a week too, and then the group rests', () =>
  withCluster(
    room,
    async ({ cluster, wait }) => {
      const db = cluster.client;
      await wait(30_000);
      const revision = (await db.put('secret', '')).revision + 1;
      await db.delete('secret');
      await db.compact({ group: 1, revision });
      await wait(HOUR_MS);
      await cluster.advance(7 * 24 * HOUR_MS);
      await wait(2 * HOUR_MS);
      await expect(db.get('secret', { revision })).rejects.toMatchObject({ code: 'Compacted' });
      // A note of the time and one of the deletes take two revisions each.
      expect((await db.put('next', '')).revision).toBe(revision + 5);
    },
    { nodes: 1, config: RARE_TICKS },
    4 * HOUR_MS,
  ));

test('an erasure removes a deleted value from the result that the session of an idle client keeps', () =>
  withCluster(room, async ({ cluster }) => {
    const hasSecret = async (name: string): Promise<boolean> => {
      const snapshot = cluster.node(name).stateMachine(1).snapshot();
      const chunks = await allOf(snapshot.read() as AsyncIterable<Uint8Array>);
      snapshot.release();
      return new TextDecoder().decode(concat(chunks)).includes('secret');
    };
    await cluster.client.put('a', 'secret');
    await cluster.client.delete('a', { prevKv: true });
    expect(await hasSecret(await cluster.leader('a'))).toBe(true);
    await cluster.client.admin.erase();
    expect(await Promise.all(cluster.names.map(hasSecret))).toEqual([false, false, false]);
  }));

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

const user = defineMachine({
  initial: () => ({ address: '', file: '' }),
  commands: {
    set: (state, field: 'address' | 'file', text: string) => void (state[field] = text),
    fill: (state, text: string) => void (state.file = text.repeat(400_000)),
    tell() {
      this.send('default', 'office', 'set', 'file', '');
    },
    plan(_state, text: string) {
      for (let count = 0; count < 300; count++) this.schedule(this.now + HOUR_MS, 'set', 'file', text);
    },
  },
  queries: { view: ({ address }) => ({ address }) },
});

/** The keys of machines that have the word "secret", as of the oldest revision that can be read. */
async function secretKeys(db: FlotillaClient): Promise<string[]> {
  const prefix = '_machine/';
  const { kvs } = await db
    .range({ prefix }, { revision: 1 })
    .catch(({ details }) => db.range({ prefix }, { revision: details.compactRevision }));
  const text = new TextDecoder();
  return kvs.filter(({ value }) => text.decode(value).includes('secret')).map(({ key }) => text.decode(key));
}

test.each(['before', 'after'])('an erasure removes what was staged in vain %s the last change', (when) =>
  withCluster(user, async ({ cluster, wait, lead }) => {
    await lead('n1');
    await cluster.of('ada').set('address', when === 'before' ? 'secret' : '');
    const page = await cluster.connect();
    cluster.network.setLatency(20);
    void Promise.allSettled([page.machine<typeof user>().of('ada').set('file', 'secret'.repeat(150_000))]);
    const { appliedIndex } = cluster.node('n1').groupStatus(1);
    while (cluster.node('n1').groupStatus(1).appliedIndex < appliedIndex + 2) await wait(1);
    await cluster.crash('n1');
    await page.close();
    await cluster.restart('n1');
    await wait(20_000);
    if (when === 'before') await cluster.of('ada').set('address', '');
    expect((await cluster.client.range({ prefix: '_machine/{ada}/part/' })).kvs).not.toEqual([]);
    expect([await cluster.client.admin.erase(), await secretKeys(cluster.client)]).toEqual([{ missed: [] }, []]);
    expect((await cluster.machine().show('ada'))?.state).toEqual({ address: '', file: '' });
  }),
);

test('an erasure removes what was staged after a removal', () =>
  withCluster(user, async ({ cluster, wait, lead }) => {
    await lead('n1');
    const [db, page] = [cluster.client, await cluster.connect()];
    await db.put('a', '');
    const staged = firstOf(db.watch({ prefix: '_machine/{ada}/part/' }));
    await wait(500);
    cluster.network.setLatency(20);
    void Promise.allSettled([page.machine<typeof user>().of('ada').fill('secret')]);
    await staged;
    await Promise.all([cluster.remove('ada'), page.close(), wait(5_000)]);
    expect((await db.range({ prefix: '_machine/{ada}/part/' })).kvs.length).toBeGreaterThan(0);
    expect([await db.admin.erase(), await secretKeys(db)]).toEqual([{ missed: [] }, []]);
  }));

test('an erasure removes the changes that the import of an older export has undone', () =>
  withCluster(user, async ({ cluster }) => {
    const db = cluster.client;
    await cluster.of('ada').set('file', 'x'.repeat(30_000));
    const { kvs } = await db.range({ prefix: '_machine/{ada}' });
    await cluster.of('ada').set('address', 'secret');
    for (const { key, value } of kvs) await db.put(key, value);
    expect([await db.admin.erase(), await secretKeys(db)]).toEqual([{ missed: [] }, []]);
  }));

test.each(['a new', 'an existing'])('the imported parts of %s instance wait for their head, however long', (kind) =>
  withCluster(
    user,
    async ({ cluster, wait }) => {
      const db = cluster.client;
      await wait(30_000);
      await cluster.of('ada').set('file', 'x'.repeat(30_000));
      const [head, ...parts] = (await db.range({ prefix: '_machine/{ada}' })).kvs;
      await cluster.remove('ada');
      if (kind === 'an existing')
        for (const field of ['file', 'address'] as const) await cluster.of('ada').set(field, 'secret'.repeat(1_000));
      for (const { key, value } of parts) await db.put(key, value);
      await cluster.stopNode('n1');
      await cluster.restart('n1');
      using _printed = vi.spyOn(console, 'error').mockReturnValue();
      await wait(HOUR_MS + 30_000);
      expect((await db.admin.erase()).missed).toMatchObject([{ groups: [1] }]);
      await db.put(head!.key, head!.value);
      if (kind === 'an existing') {
        // Its parts could be those of the instance that it has replaced, also if a timer has just changed it.
        for (const address of ['changed', '']) await cluster.of('ada').set('address', address);
        expect((await db.admin.erase()).missed).toMatchObject([{ groups: [1] }]);
        await cluster.advance(HOUR_MS);
      }
      expect([await db.admin.erase(), await secretKeys(db)]).toEqual([{ missed: [] }, []]);
      expect((await cluster.machine().show('ada'))?.state).toEqual({ address: '', file: 'x'.repeat(30_000) });
    },
    { nodes: 1, config: RARE_TICKS },
    2 * HOUR_MS,
  ),
);

test.each(['after it', 'in a pause of its input', 'between its writes'])(
  'an import that overwrites parts under their names outlasts an erasure %s',
  (when) =>
    withCluster(user, async ({ cluster, wait }) => {
      const db = cluster.client;
      const exported = (): Promise<string[]> => allOf(db.exportLines({ prefix: '_machine/{ada}' }));
      await cluster.of('ada').set('file', 'x'.repeat(30_000));
      const common = await exported();
      await cluster.of('ada').set('address', 'imported');
      const lines = await exported();
      await db.importLines(common);
      await cluster.of('ada').set('address', 'secret');
      const users = db.machine<typeof user>();
      const pages = [users.follow('ada'), users.follow('ada', { query: 'view' })];
      const ends = pages.map((page) => page.subscribe(() => undefined));
      await wait(500);
      using _printed = vi.spyOn(console, 'error').mockReturnValue();
      async function* input(): AsyncGenerator<string> {
        yield lines[0]!;
        if (when === 'in a pause of its input') await db.admin.erase();
        yield* lines.slice(1);
      }
      if (when === 'between its writes') {
        await db.importLines(lines[0]!);
        for (const line of lines) {
          expect((await db.admin.erase()).missed).not.toEqual([]);
          await db.importLines(line);
        }
      } else await db.importLines(input());
      await wait(500);
      expect(pages.map((page) => page.getSnapshot().value?.address)).toEqual(['imported', 'imported']);
      for (const end of ends) end();
      expect([await db.admin.erase(), await secretKeys(db)]).toEqual([{ missed: [] }, []]);
      expect((await cluster.machine().show('ada'))?.state).toMatchObject({ address: 'imported' });
    }),
);

test('the parts of an equal copy that is imported during an erasure leave with the next one', () =>
  withCluster(user, async ({ cluster, wait }) => {
    const db = cluster.client;
    const exported = (): Promise<string[]> => allOf(db.exportLines({ prefix: '_machine/{ada}' }));
    await cluster.of('ada').fill('harmless');
    for (const address of ['secret', '']) await cluster.of('ada').set('address', address);
    const lines = await exported();
    await db.importLines(lines);
    expect(await exported()).toHaveLength(lines.length);
    const staged = firstOf(db.watch({ prefix: '_machine/{ada}/reply/' }));
    await wait(500);
    cluster.network.setLatency(20);
    using _printed = vi.spyOn(console, 'error').mockReturnValue();
    const [{ missed }] = await Promise.all([db.admin.erase(), staged.then(() => db.importLines(lines[0]!))]);
    expect(missed).not.toEqual([]);
    await db.importLines(lines.slice(1));
    expect([await db.admin.erase(), await secretKeys(db)]).toEqual([{ missed: [] }, []]);
  }));

test('a removal takes the parts of an import that was given up', () =>
  withCluster(user, async ({ cluster }) => {
    await cluster.client.put('_machine/{ada}/part/1/0', 'secret');
    await cluster.remove('ada');
    expect([await cluster.client.admin.erase(), await secretKeys(cluster.client)]).toEqual([{ missed: [] }, []]);
  }));

test('an import in reverse that pauses for an erasure loses neither parts nor timers', () =>
  withCluster(user, async ({ cluster }) => {
    const db = cluster.client;
    await cluster.of('ada').set('file', 'x'.repeat(30_000));
    await cluster.of('ada').plan('later');
    const exported = (): Promise<string[]> => allOf(db.exportLines({ prefix: '_machine/{ada}' }));
    const [head, ...others] = await exported();
    await cluster.remove('ada');
    using _printed = vi.spyOn(console, 'error').mockReturnValue();
    async function* reversed(): AsyncGenerator<string> {
      yield* others.toReversed();
      await db.admin.erase();
      yield head!;
    }
    await db.importLines(reversed());
    expect(await exported()).toEqual([head, ...others]);
  }));

test.each(['timers', 'receipts'])('an erasure waits for the %s that outlast a removal', (kind) =>
  withCluster(user, async ({ cluster, wait }) => {
    if (kind === 'timers') for (let count = 0; count < 7; count++) await cluster.of('secret').plan('secret');
    else for (const key of ['other', 'secret']) await Promise.all([cluster.of(key).tell(), wait(200)]);
    await cluster.remove('secret');
    expect([await cluster.client.admin.erase(), await secretKeys(cluster.client)]).toEqual([{ missed: [] }, []]);
  }),
);

test.each(['head', 'part'])('an erasure names an instance with a damaged %s, and goes on with the others', (kind) =>
  withCluster(
    room,
    async ({ cluster }) => {
      const db = cluster.client;
      for (const key of ['broken', 'broken', 'lobby']) await cluster.of(key).post('first');
      await cluster.of('lobby').post('secret');
      await cluster.of('lobby').forget();
      if (kind === 'head') await db.put('_machine/{broken}', 'no head');
      else await db.delete({ prefix: '_machine/{broken}/part/' });
      await cluster.crash('n1');
      await cluster.restart('n1');
      using printed = vi.spyOn(console, 'error').mockReturnValue();
      expect((await db.admin.erase()).missed).toMatchObject([{ reason: expect.stringContaining('broken') }]);
      expect(printed).toHaveBeenCalledWith(expect.any(String), expect.stringContaining('broken'));
      expect(await secretKeys(db)).toEqual([]);
    },
    { nodes: 1 },
  ),
);

test.for(['a week', 'an erasure', 'many writes'])('after %s, a watcher resumes unless it has missed a change', (what) =>
  withCluster(
    room,
    async ({ cluster, wait }) => {
      const db = cluster.client;
      const firstKey = async (prefix: string, cursor: string | undefined): Promise<unknown> =>
        (await firstOf(db.watch({ prefix }, { cursor }).events())).kv.keyText();
      const [quiet, busy] = [await db.range({ prefix: 'job/' }), await db.range({ prefix: 'lock/' })];
      await db.put('lock/1', '');
      await db.delete('lock/1');
      if (what === 'an erasure') await db.admin.erase();
      else if (what === 'many writes') for (let at = 0; at < 30; at++) await db.put('big', new Uint8Array(1_000_000));
      else for (const ms of [0, 8 * 24 * HOUR_MS]) await cluster.advance(ms).then(() => wait(1.5 * HOUR_MS));
      await cluster.restart('n1');
      await db.put('job/2', '');
      expect(await firstKey('job/', quiet.cursor)).toBe('job/2');
      await expect(firstKey('lock/', busy.cursor)).rejects.toMatchObject({ code: 'Compacted' });
    },
    { nodes: 1, config: RARE_TICKS },
    10 * 24 * HOUR_MS,
  ),
);
