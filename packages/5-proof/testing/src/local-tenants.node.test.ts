import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import type { Database } from '@flotilla/sqlite-engine/internal/temporary';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { LocalCluster } from './index.js';

const notes = {
  migrations: ['CREATE TABLE notes (text TEXT)'],
  commands: {
    add: (db: Database, text: string) => db.prepare('INSERT INTO notes (text) VALUES (?)').run(text).changes,
  },
  queries: { all: (db: Database) => db.prepare<{ text: string }>('SELECT * FROM notes').all() },
};

let temporary: string;

beforeEach(() => {
  temporary = mkdtempSync(join(tmpdir(), 'local-tenants-'));
  vi.stubEnv('TMPDIR', temporary);
});

afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(temporary, { recursive: true });
});

test('tenants survive stops, crashes and an upgrade in virtual time, which takes the same course each time', async () => {
  const migrations = join(temporary, 'migrations');
  mkdirSync(migrations);
  writeFileSync(join(migrations, '1.sql'), notes.migrations[0] as string);
  writeFileSync(join(migrations, '2.sql'), 'ALTER TABLE notes ADD COLUMN stars DEFAULT 0');
  const play = async (world: VirtualWorld): Promise<number> => {
    const config = { numGroups: 2, compaction: { entries: 2 } };
    await using cluster = await LocalCluster.start({ machine: notes, runtime: world.createRuntime(), config });
    for (const end of ['crash', 'stopNode'] as const) {
      const leader = await cluster.leader('a');
      await cluster.of('a').add(`before ${end}`);
      await cluster[end](leader);
      await cluster.of('a', { idempotencyKey: end }).add(`after ${end}`);
      await cluster.restart(leader);
    }
    for (const name of cluster.names) await cluster.restart(name, { machine: { ...notes, migrations } });
    await cluster.crash(await cluster.addNode());
    await cluster.idle();
    const texts = ['before crash', 'after crash', 'before stopNode', 'after stopNode'];
    expect(await cluster.of('a').all()).toEqual(texts.map((text) => ({ text, stars: 0 })));
    expect(await cluster.remove('a')).toBe(true);
    return world.now();
  };
  const [first, second] = [new VirtualWorld({ seed: 1 }), new VirtualWorld({ seed: 1 })];
  expect(await first.settle(play(first))).toBe(await second.settle(play(second)));
  expect(readdirSync(temporary)).toEqual(['migrations']);
});

test('a bad release is refused at its first node, and a release that was taken back makes room for the next', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const releaseWith = (sql: string) => ({ ...notes, migrations: [...notes.migrations, sql] });
  const play = async (): Promise<unknown> => {
    await using cluster = await LocalCluster.start({ machine: notes, runtime: world.createRuntime() });
    await cluster.of('a').add('one');
    const bad = cluster.restart('n1', { machine: releaseWith('ALTER TABLE notes ADD rank NOT NULL') });
    await expect(bad).rejects.toMatchObject({ code: 'InvalidConfig' });
    expect(await cluster.of('a').all()).toEqual([{ text: 'one' }]);
    const [stars, shout] = ['ALTER TABLE notes ADD stars DEFAULT 0', "UPDATE notes SET text = text || '!'"];
    await cluster.restart('n1', { machine: releaseWith(stars) });
    expect(await cluster.of('a').all()).toEqual([{ text: 'one', stars: 0 }]);
    await cluster.restart('n1', { machine: notes });
    for (const name of cluster.names) await cluster.restart(name, { machine: releaseWith(shout) });
    return await cluster.of('a').all();
  };
  expect(await world.settle(play())).toEqual([{ text: 'one!', stars: 0 }]);
});

test('a failing migration is refused', async () => {
  const world = new VirtualWorld();
  const machine = { ...notes, migrations: ['CREATE NOTHING'] };
  const broken = LocalCluster.start({ machine, runtime: world.createRuntime() });
  await expect(world.settle(broken)).rejects.toMatchObject({ code: 'InvalidConfig' });
});
