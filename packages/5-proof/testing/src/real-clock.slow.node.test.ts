// A `LocalCluster` without the option `runtime`, as the tests of users start it.
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defineMachine } from '@flotilla/machine';
import type { Database } from '@flotilla/sqlite-engine/internal/temporary';
import { expect, expectTypeOf, onTestFinished, test, vi } from 'vitest';
import { LocalCluster } from './index.js';

const DAY_MS = 86_400_000;

const relay = defineMachine({
  initial: () => ({ hops: 0, days: [] as number[] }),
  commands: {
    pass(state, left: number) {
      state.hops++;
      if (left > 0) this.send('relay', `${left - 1}`, 'pass', left - 1);
    },
    daily(state) {
      state.days.push(this.now);
      this.schedule(this.now + DAY_MS, 'daily');
    },
  },
  queries: { all: (state) => state },
});

const notes = {
  migrations: ['CREATE TABLE notes (text TEXT)'],
  commands: {
    add: (db: Database, text: string) => db.prepare('INSERT INTO notes (text) VALUES (?)').run(text).changes,
  },
  queries: { all: (db: Database) => db.prepare<{ text: string }>('SELECT * FROM notes').all() },
};

test('a value put on three nodes can be read after the leader crashes', async () => {
  const cluster = await LocalCluster.start();
  await cluster.client.put('greeting', 'hello');
  await cluster.crash(await cluster.leader('greeting'));
  expect((await cluster.client.get('greeting'))?.text()).toBe('hello');
  await cluster.stop();
});

test('idle waits for a chain of messages, and advance runs each timer at its time, also on the real clock', async () => {
  await using cluster = await LocalCluster.start({ machines: { relay } });
  const relays = cluster.machine('relay');
  await relays.of('5').pass(5);
  await cluster.idle({ timeoutMs: 60_000 });
  const { hops } = await relays.of('0').all();
  expectTypeOf(hops).toEqualTypeOf<number>();
  expect(hops).toBe(1);
  await relays.of('a').daily();
  await cluster.advance(14.5 * DAY_MS, { timeoutMs: 60_000 });
  const { days } = await relays.of('a').all();
  expect(days.map((ms) => Math.round((ms - days[0]!) / DAY_MS))).toEqual([...Array(15).keys()]);
});

test('tenants are called on the system runtime, and their folders end with the cluster', async () => {
  const temporary = mkdtempSync(join(tmpdir(), 'local-tenants-'));
  vi.stubEnv('TMPDIR', temporary);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(temporary, { recursive: true });
  });
  {
    await using cluster = await LocalCluster.start({ machine: notes, nodes: 1 });
    const tenant = cluster.machine().of('a');
    expectTypeOf(tenant.add).toEqualTypeOf<(text: string) => Promise<number>>();
    expectTypeOf(cluster.of('a').all).toEqualTypeOf<() => Promise<{ text: string }[]>>();
    await tenant.add('one');
    await cluster.crash('n1');
    await cluster.restart('n1');
    expect([await tenant.all(), await cluster.of('b').all()]).toEqual([[{ text: 'one' }], []]);
    expect(readdirSync(temporary)).toHaveLength(1);
  }
  expect(readdirSync(temporary)).toEqual([]);
});
