// What the callers of a group notice while its budget for a copy is used up. catch-up-pace.test.ts has the budget.
import type { Runtime } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { WriteBudget } from '../../../2-multi-raft/cluster/src/host/group/write-budget.js';
import { defineMachine } from '../src/index.js';
import { type Database, defineDatabase } from '../src/sqlite.js';
import { LocalCluster } from '../src/testing.js';

const SOON = { timeoutMs: 1_500 };

async function withoutSpareBytes(runtime: Runtime) {
  const runs = { uploads: 0 };
  const team = defineDatabase({
    migrations: ['CREATE TABLE files (body)'],
    commands: {
      upload(db: Database, bytes: number) {
        if (bytes > 1_000) runs.uploads++;
        db.prepare('INSERT INTO files VALUES (randomblob(?))').run(bytes);
      },
      save(db: Database, text: string) {
        runs.uploads++;
        db.prepare('INSERT INTO files VALUES (?)').run(text);
      },
      uploadSoon: (db: Database) => db.schedule(db.now, 'upload', 50_000),
    },
    queries: { count: (db: Database) => db.prepare<{ n: number }>('SELECT count(*) AS n FROM files').get()!.n },
  });
  const note = defineMachine({
    initial: () => ({ text: '' }),
    commands: { set: (state, text: string) => void (state.text = text) },
    queries: { text: (state) => state.text },
  });
  const cluster = await LocalCluster.start({ machines: { team, note }, nodes: 1, runtime, config: { numGroups: 1 } });
  const [teams, notes, client] = [cluster.machine('team'), cluster.machine('note'), await cluster.connect()];
  await teams.of('a').upload(1);
  const seen = { refusals: 0 };
  const source = {
    now: () => runtime.now(),
    refresh: () => undefined,
    refused: () => {
      seen.refusals++;
    },
  };
  const budget = new WriteBudget(1, source, 0);
  const allow = (spareBytes: number, reserveBytes: number) =>
    budget.allow({ spareBytes, reserveBytes, writeBytesMax: Infinity });
  allow(-1e9, 64_000);
  cluster.node('n1').internals().requireMember().data.groups.set.get(1)!.requests.budget = budget;
  return { cluster, team, teams, notes, client, runs, seen, allow };
}

function inVirtualTime(steps: (scene: Awaited<ReturnType<typeof withoutSpareBytes>>) => Promise<void>): Promise<void> {
  const world = new VirtualWorld({ seed: 1 });
  const run = async (): Promise<void> => {
    const scene = await withoutSpareBytes(world.createRuntime());
    await steps(scene).finally(() => scene.cluster.stop());
  };
  return world.settle(run());
}

const EXCESS = { code: 'Overloaded', outcome: 'definite' };
const large = (): string => Buffer.from(crypto.getRandomValues(new Uint8Array(30_000))).toString('base64');

test('a large command is refused and changes nothing, while small commands and queries of its tenant go on', () =>
  inVirtualTime(async ({ teams, runs }) => {
    await expect(teams.of('a', SOON).upload(50_000)).rejects.toMatchObject(EXCESS);
    // The client has tried it again and again, and only the first attempt has run.
    expect(runs.uploads).toBe(1);
    await teams.of('a').upload(10);
    expect(await teams.of('a').count()).toBe(2);
  }));

test('a command with large arguments is refused before it runs', () =>
  inVirtualTime(async ({ teams, runs }) => {
    await expect(teams.of('a', SOON).save(large())).rejects.toMatchObject(EXCESS);
    expect(runs.uploads).toBe(0);
  }));

test('small commands that arrive together with a large one are applied once, and so is the large one later', () =>
  inVirtualTime(async ({ cluster, team, teams, client, seen, allow }) => {
    const other = client.machine<typeof team>('team');
    const [upload, small] = [teams.of('a').upload(50_000), other.of('a').upload(10)];
    await small;
    await cluster.until('the refusal of the large command', () => seen.refusals > 0);
    expect(await other.of('a').count()).toBe(2);
    allow(1e9, 0);
    await upload;
    expect(await teams.of('a').count()).toBe(3);
  }));

test('large commands that share a request each learn that they were not applied', () =>
  inVirtualTime(async ({ teams }) => {
    // The first call of a name goes alone.
    await teams.of('a').save('small');
    const first = teams.of('a').upload(10);
    const uploads = [1_000, 1_500, 2_000].map((timeoutMs) => teams.of('a', { timeoutMs }).save(large()));
    await Promise.all([first, ...uploads.map((each) => expect(each).rejects.toMatchObject({ outcome: 'definite' }))]);
    expect(await teams.of('a').count()).toBe(3);
  }));

test('a timer that writes much runs once bytes are spare', () =>
  inVirtualTime(async ({ cluster, teams, seen, allow }) => {
    await teams.of('a').uploadSoon();
    await cluster.until('the refusal of the timer', () => seen.refusals > 0);
    expect(await teams.of('a').count()).toBe(1);
    allow(1e9, 0);
    await cluster.idle();
    expect(await teams.of('a').count()).toBe(2);
  }));

test('large puts and large changes of a typed machine are refused, and small ones are not', () =>
  inVirtualTime(async ({ notes, client }) => {
    await Promise.all([
      expect(client.put('key', large(), SOON)).rejects.toMatchObject(EXCESS),
      expect(notes.of('large', SOON).set(large())).rejects.toMatchObject(EXCESS),
      client.put('key', 'small'),
      notes.of('small').set('small'),
    ]);
    expect([await notes.of('large').text(), await notes.of('small').text()]).toEqual(['', 'small']);
  }));

test('leases and locks are taken and released even if the reserve is used up', () =>
  inVirtualTime(async ({ client, seen, allow }) => {
    allow(-1e9, 0);
    const lease = await client.lease({ key: 'job', ttlMs: 5_000 });
    await lease.release();
    await client.lock('room', { ttlMs: 5_000 }, () => Promise.resolve());
    expect(seen.refusals).toBe(0);
  }));
