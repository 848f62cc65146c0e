import type { FlotillaClient } from '@flotilla/client';
import { defineMachine } from '@flotilla/machine';
import { expect, test, vi } from 'vitest';
import { allOf, firstOf, withCluster } from '../test/machine-scene.js';

const initial = () => ({ file: '', lines: [] as string[] });
const box = defineMachine({
  initial,
  commands: {
    fill: (state, letter: string) => void (state.file = letter.repeat(30_000)),
    post: (state, line: string) => void state.lines.push(line),
    tell(_state, line: string) {
      this.send('default', 'receiver', 'post', line);
    },
    tellIn(_state, ms: number, line: string) {
      this.schedule(this.now + ms, 'tell', line);
    },
    stream() {
      this.effect('count', [], { concurrency: 1 });
    },
  },
  indexes: { byLetter: ({ file }) => file.slice(0, 1) },
  effects: {
    async count(): Promise<void> {
      for (let at = (await this.instance.lines()).length; at < 10; at++) await this.instance.post(`${at}`);
    },
  },
  queries: { lines: ({ lines }) => lines, view: ({ file }) => ({ file }) },
});

const INSTANCES = { key: '_machine/{', end: '_machine/~|' };
const PIECES = Array.from({ length: 10 }, (_, at) => `${at}`);
const exported = (db: FlotillaClient): Promise<string[]> => allOf(db.exportLines(INSTANCES));

/** The lines for the moment at which a message had reached a folder: that of its sender, or that of receipts. */
async function exportedAt(db: FlotillaClient, folder: '{sender}/out' | '{receiver}/got'): Promise<string[]> {
  const watch = db.watch({ prefix: `_machine/~${folder}/` });
  const seen = firstOf(watch);
  await watch.started;
  await db.machine<typeof box>().of('receiver').post('first');
  await db.machine<typeof box>().of('sender').tell('old');
  const { kvs } = await db.range(INSTANCES, { revision: (await seen).events[0]!.kv.modRevision });
  return kvs.map(
    (pair) => `${JSON.stringify({ key: pair.keyText(), valueBase64: btoa(String.fromCharCode(...pair.value)) })}\n`,
  );
}

async function* slowly(lines: readonly string[], pause: () => Promise<unknown>): AsyncGenerator<string> {
  for (const line of lines) {
    yield line;
    await pause();
  }
}

/** Resumes the effects after each line, so that only the import's hold delays the work. */
function importSlowly(
  db: FlotillaClient,
  wait: (ms: number) => Promise<void>,
  lines: readonly string[],
  pause: () => Promise<unknown>,
): Promise<unknown> {
  const resumed = (): Promise<unknown> => wait(500).then(() => db.resumeEffects());
  return db.importLines(slowly(lines, () => Promise.all([resumed(), pause()])));
}

test.each([
  ['{sender}/out', 'slice'],
  ['{sender}/out', 'toReversed'],
  ['{receiver}/got', 'slice'],
  ['{receiver}/got', 'toReversed'],
] as const)('a message that had reached %s runs once, however slow its import (%s)', (folder, order) =>
  withCluster(box, async ({ cluster, wait, lead }) => {
    const db = cluster.client;
    const lines = await exportedAt(db, folder);
    await wait(5_000);
    await db.delete(INSTANCES);
    let turn = 0;
    await importSlowly(db, wait, lines[order](), () => wait(70_000).then(() => lead(cluster.names[turn++ % 3]!)));
    await wait(1_000);
    expect(await cluster.of('receiver').lines()).toEqual(['first', 'old']);
    await wait(5_000);
    expect([(await db.range({ prefix: '_machine/~{' })).kvs, await db.leases.list()]).toEqual([[], []]);
  }),
);

test('the receipts of an instance go with the state that an import replaces', () =>
  withCluster(box, async ({ cluster }) => {
    const db = cluster.client;
    const exportedWith = (line: string): Promise<string[]> =>
      cluster
        .of('a')
        .post(line)
        .then(() => exported(db));
    const [former, present] = [await exportedWith('first'), await exportedWith('second')];
    const receipt = '_machine/~{a}/got/1';
    await db.put(receipt, '');
    await db.importLines(present);
    expect(await db.get(receipt)).toBeDefined();
    await db.importLines(former);
    expect(await db.get(receipt)).toBeUndefined();
  }));

test('new messages follow one that was imported from a cluster with higher revisions', () =>
  withCluster(box, async ({ cluster, wait }) => {
    const db = cluster.client;
    const lines = (await exportedAt(db, '{sender}/out')).map((line) => line.replace('/000000', '/000001'));
    await wait(5_000);
    await db.importLines(lines.filter((line) => !line.includes('/out/')));
    cluster.network.setLatency(20);
    const later = Array.from({ length: 40 }, (_, at) => `new ${at}`);
    const tellAll = (): Promise<unknown> =>
      Promise.all(later.map((line, at) => wait(1_000 + 5 * at).then(() => cluster.of('sender').tell(line))));
    await importSlowly(db, wait, lines.slice(-1), tellAll);
    await wait(5_000);
    expect(await cluster.of('receiver').lines()).toEqual(['first', 'old', ...later]);
  }));

test('a due timer waits for its import, and those of other instances do not', () =>
  withCluster(box, async ({ cluster, wait }) => {
    const db = cluster.client;
    await cluster.of('sender').tellIn(1_000, 'imported');
    const lines = await exported(db);
    await cluster.remove('sender');
    await cluster.of('other').tellIn(8_000, 'other');
    await importSlowly(db, wait, lines.toReversed(), () => wait(5_000));
    await wait(500);
    expect(await cluster.of('receiver').lines()).toEqual(['other', 'imported']);
  }));

test('the run of a timer does not apply once a hold has passed it in the log', () =>
  withCluster(box, async ({ cluster, wait }) => {
    const db = cluster.client;
    cluster.network.setLatency(20);
    for (let leadMs = 0; leadMs < 200; leadMs += 20) {
      const key = `_machine/~{${leadMs}}/import/1`;
      await using lease = await db.lease({ key });
      await cluster.of(`${leadMs}`).tellIn(1_000, '');
      await wait(1_000 - leadMs);
      const { revision } = await db.put(key, '', { lease: lease.id });
      await wait(1_000);
      expect((await db.get(`_machine/{${leadMs}}`))?.modRevision).toBeLessThan(revision);
    }
  }));

test('an import that has lost its hold fails', () =>
  withCluster(box, async ({ cluster, wait }) => {
    const db = cluster.client;
    await cluster.of('a').fill('x');
    const revoke = async (): Promise<void> => {
      await wait(1_000);
      await db.leases.revoke((await db.leases.list())[0]!.id);
    };
    const failure = { code: 'LeaseExpired', outcome: 'unknown' };
    await expect(db.importLines(slowly([(await exported(db)).join('')], revoke))).rejects.toMatchObject(failure);
  }));

test('followers and calls wait for the parts of an imported head', () =>
  withCluster(box, async ({ cluster, wait }) => {
    const db = cluster.client;
    await cluster.of('a').fill('x');
    const lines = await exported(db);
    await cluster.remove('a');
    const boxes = db.machine<typeof box>();
    const pages = [boxes.follow('a'), boxes.follow('a', { query: 'view' }), cluster.machine().follow('a')];
    const ends = pages.map((page) => page.subscribe(() => undefined));
    await wait(500);
    let posted: Promise<void> | undefined;
    await db.importLines(slowly(lines, () => wait(20_000).then(() => void (posted ??= boxes.of('a').post('kept')))));
    await posted;
    expect(pages.map((page) => page.getSnapshot().value?.file[0])).toEqual(['x', 'x', 'x']);
    expect(await cluster.of('a').lines()).toEqual(['kept']);
    for (const end of ends) end();
  }));

test.each(['an import', 'plain puts'])('erasures spare the parts that come before their head in %s', (way) =>
  withCluster(box, async ({ cluster, wait }) => {
    const db = cluster.client;
    await cluster.of('a').fill('x');
    await cluster.of('a').post('exported');
    const [lines, { kvs }] = [await exported(db), await db.range(INSTANCES)];
    await cluster.of('a').post('later');
    using _printed = vi.spyOn(console, 'error').mockReturnValue();
    const erase = (): Promise<unknown> => wait(500).then(() => db.admin.erase());
    if (way === 'an import') {
      await db.importLines(slowly(lines.toReversed(), erase));
      expect(await erase()).toEqual({ missed: [] });
    } else for (const { key, value } of kvs.toReversed()) await db.put(key, value).then(erase);
    expect(await cluster.of('a').lines()).toEqual(['exported']);
  }),
);

test('an erasure removes an imported leftover that came after its head', () =>
  withCluster(box, async ({ cluster }) => {
    const db = cluster.client;
    await cluster.of('a').post('');
    const lines = await exported(db);
    await db.importLines([...lines, '{"key":"_machine/{a}/part/1/0","value":"secret"}']);
    expect([await db.admin.erase(), await exported(db)]).toEqual([{ missed: [] }, lines]);
  }));

test('a running effect frees its slot for a hold, and then goes on from the imported state', () =>
  withCluster(box, async ({ cluster, wait }) => {
    const db = cluster.client;
    await db.put('warm', '');
    cluster.network.setLatency(20);
    await cluster.of('a').stream();
    const lines = await exported(db);
    await importSlowly(db, wait, [lines.join('')], async () => {
      await Promise.all([cluster.of('other').stream(), wait(5_000)]);
      expect(await cluster.of('other').lines()).toEqual(PIECES);
      expect((await cluster.of('a').lines()).length).toBeLessThan(10);
    });
    await wait(5_000);
    expect(await cluster.of('a').lines()).toEqual(PIECES);
  }));

test('a follower that begins during an import waits, and learns of the damage if that is given up', () =>
  withCluster(box, async ({ cluster, wait }) => {
    const db = cluster.client;
    await cluster.of('a').fill('x');
    const [head] = await exported(db);
    await cluster.remove('a');
    const importing = db.importLines(slowly([head!], () => wait(30_000)));
    await wait(500);
    const first = firstOf(db.machine<typeof box>().follow('a'));
    await Promise.race([importing, first]);
    await expect(first).rejects.toMatchObject({ code: 'InvalidArgument' });
  }));

test('an index that is built during a hold has the instance', () =>
  withCluster(box, async ({ cluster, wait }) => {
    const db = cluster.client;
    await cluster.of('a').fill('x');
    await db.importLines(slowly((await exported(db)).slice(0, 1), () => wait(30_000)));
    expect(await allOf(cluster.machine().find('byLetter', { equals: 'x' }))).toEqual(['a']);
  }));

test('holds outlast an outage and a second import', () =>
  withCluster(
    box,
    async ({ cluster, wait }) => {
      const db = await cluster.connect();
      for (let at = 0; at < 40; at++) await cluster.of(`${at}`).tellIn(60_000, '');
      const lines = (await exported(db)).join('');
      await db.importLines(
        slowly([lines], async () => {
          await cluster.client.importLines(lines);
          await wait(1_000).then(() => db.resumeEffects());
          await wait(18_000).then(() => cluster.stopNode('n1'));
          await wait(90_000).then(() => cluster.restart('n1'));
          await wait(150_000);
          expect(await cluster.of('receiver').lines()).toEqual([]);
        }),
      );
      await wait(5_000);
      expect(await cluster.of('receiver').lines()).toHaveLength(40);
    },
    { nodes: 1, config: { numGroups: 8 } },
  ));

test('a running effect starts again if its state is replaced without a hold', () =>
  withCluster(box, async ({ cluster, wait }) => {
    const db = cluster.client;
    await cluster.of('a').post('0');
    const lines = await exported(db);
    await db.put('warm', '');
    cluster.network.setLatency(20);
    await cluster.of('a').stream();
    await wait(200);
    await db.importLines(lines);
    await db.resumeEffects();
    await wait(5_000);
    expect(await cluster.of('a').lines()).toEqual(PIECES);
  }));

test.each(['slice', 'toReversed'] as const)('no follower or migration mixes the parts of two copies (%s)', (order) =>
  withCluster(
    box,
    async ({ cluster, wait }) => {
      const db = cluster.client;
      await cluster.of('a').fill('x');
      const common = await exported(db);
      for (const line of 'pp') await cluster.of('a').post(line);
      const lines = await exported(db);
      await db.importLines(common);
      for (const line of 'qq') await cluster.of('a').post(line);
      const page = db.machine<typeof box>().follow('a');
      const seen = new Set();
      const end = page.subscribe(() => seen.add(page.getSnapshot().value?.lines.join('') ?? 'qq'));
      const next = defineMachine({ previous: box, initial, migrate: (state) => ({ ...state }), commands: {} });
      let written = 0;
      const pause = async (): Promise<void> => {
        await wait(1_000);
        if (++written !== 3) return;
        await cluster.restart('n1', { machine: next });
        await expect(db.machine().migrateAll({ timeoutMs: 20_000 })).rejects.toMatchObject({ code: 'Timeout' });
      };
      await wait(500);
      await db.importLines(slowly(lines[order](), pause));
      await wait(10_000);
      end();
      expect([...seen]).toEqual(['qq', 'pp']);
    },
    { nodes: 1 },
  ),
);

test('an instance that is removed during its hold takes calls, and an outage at the end fails no import', () =>
  withCluster(
    box,
    async ({ cluster, wait }) => {
      const db = cluster.client;
      await cluster.of('a').fill('x');
      const lines = await exported(db);
      const input = slowly([lines.join('')], async () => {
        await wait(500).then(() => cluster.remove('a'));
        expect(await cluster.of('a').lines()).toEqual([]);
        await cluster.stopNode('n1');
      });
      expect(await db.importLines(input)).toMatchObject({ imported: lines.length });
    },
    { nodes: 1 },
  ));
