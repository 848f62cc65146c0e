import { hash } from 'node:crypto';
import { copyFileSync, globSync, readFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { canMakeRootReadOnly, until } from '@flotilla/fleet';
import { checkTenantKey, vshardOfTenant } from '@flotilla/tenants/internal';
import { expect, test } from 'vitest';
import { PATIENT, tenantMembers } from './tenant-members.js';
import { NO_KEY } from '../src/index.js';

const KEYS = Array.from({ length: 40 }, (_, at) => `t${at}`);
const ON_DENO = 1;
const runtimeOf = (place: number) => (place === ON_DENO ? 'deno' : 'node');

test(
  'under load, three members grow to five, lose one for good, and take a migration in a rolling deploy',
  { timeout: 600_000 },
  async () => {
    const { start, stop, connect, running, output, at, healthy } = await tenantMembers(5, 3, {
      numGroups: 5,
      rebalanceIntervalMs: 300,
      replaceDeadAfterMs: 4_000,
    });
    await Promise.all([0, 1, 2].map((place) => start(place, {}, runtimeOf(place))));
    const { client, tenants } = await connect();
    await tenants.of('large', PATIENT).fill(10_000);
    const acknowledged = new Map(KEYS.map((key) => [key, [] as string[]]));
    const load = { isOn: true };
    const callers = Promise.all(
      [0, 1, 2, 3].map(async (caller) => {
        for (let count = 0; load.isOn; count++) {
          const [key, name] = [KEYS[(count * 7 + caller) % KEYS.length]!, `${caller} ${count}`];
          acknowledged.get(key)![(await tenants.of(key, PATIENT).add(name)) - 1] = name;
        }
      }),
    );
    const holdings = async (): Promise<number[]> =>
      (await client.admin.statuses()).flatMap((answer) =>
        answer.reachable ? [answer.report.groups.filter(({ group }) => group > 0).length] : [],
      );
    const settles = (what: string, expected: string) =>
      Promise.race([
        callers,
        until(what, async () => (await holdings()).sort().join() === expected, { ...PATIENT, everyMs: 500 }),
      ]);

    await Promise.all([3, 4].map((place) => start(place, { existingCluster: true })));
    await settles('each has three groups', '3,3,3,3,3');
    await running[0]!.end('SIGKILL');
    await settles('the others have its groups', '3,4,4,4');
    for (const place of [1, 2, 3, 4]) {
      await healthy();
      await stop(place);
      await start(place, { migrations: 2, replaceDeadAfterMs: 600_000 }, runtimeOf(place));
    }
    load.isOn = false;
    await callers;
    expect(JSON.parse(await output('tenant migrate --json'))).toMatchObject({ checked: KEYS.length + 1 });

    for (const [key, names] of acknowledged) expect(await tenants.of(key, PATIENT).names()).toEqual(names);
    const copiesOf = (key: string): string[] => globSync(at(`[1-4]/machines/group-*/tenants/*/${key}.sqlite`));
    const digestOf = (path: string): string => hash('sha1', readFileSync(path));
    const unequal = (): string[][] =>
      [...KEYS, 'large'].map(copiesOf).filter((paths) => paths.length !== 3 || new Set(paths.map(digestOf)).size > 1);
    const saveIfEqual = (): boolean => {
      if (unequal().length > 0) return false;
      // A move may yet begin, so they are not opened in their place.
      for (const key of [...KEYS, 'large']) copyFileSync(copiesOf(key)[0]!, at(key));
      return true;
    };
    await until('each tenant has three equal copies', saveIfEqual, {
      retryErrors: true,
      explain: () =>
        unequal()
          .flatMap((paths) => paths.map((path) => `${digestOf(path)} ${path}`))
          .join('\n'),
    });
    await Promise.all([1, 2, 3, 4].map(stop));
    for (const key of [...KEYS, 'large']) {
      const file = new DatabaseSync(at(key));
      expect(
        file
          .prepare(
            'SELECT integrity_check, (SELECT count(*) FROM flotilla_migrations) AS migrations FROM pragma_integrity_check',
          )
          .all(),
      ).toEqual([{ integrity_check: 'ok', migrations: 2 }]);
      file.close();
    }
    expect(running.map(({ stderr }) => stderr).join()).not.toMatch(/storage\.(renewed|damaged)/);
  },
);

test.for(['node', 'deno'] as const)(
  'on %s, queries that hold their threads stall no other tenant, and the status names them',
  async (runtime) => {
    const { start, connect, output } = await tenantMembers(1, 1);
    await start(0, {}, runtime);
    const { tenants } = await connect();
    const slow = KEYS.slice(0, 6).map((key) => tenants.of(key, { timeoutMs: 600_000 }).slow(600_000));
    void Promise.allSettled(slow);
    for (const key of KEYS.slice(6)) expect(await tenants.of(key, PATIENT).addByRun('x')).toBe(1);
    expect(await tenants.of('t7').names()).toEqual(['x']);
    await until(
      'they are reported',
      async () => (await output('status --json')).match(/"tenant_slow"/g)?.length === 6,
      { everyMs: 2_000 },
    );
    // An attempt that was given up and repeated would outlast the timeout.
    await tenants.of('t8', { timeoutMs: 8_000 }).slow(4_500);
  },
);

test.for([
  { runtime: 'node', threads: 'with' },
  { runtime: 'node', threads: 'without' },
  { runtime: 'deno', threads: 'with' },
  { runtime: 'deno', threads: 'without' },
] as const)(
  'with a read-only root, on $runtime and $threads module, a large tenant is updated, copied in, and indexed',
  async ({ runtime, threads }, context) => {
    const { start, stop, connect, output } = await tenantMembers(1, 1, { numGroups: 1 });
    const module = threads === 'with' ? {} : { module: undefined };
    // About 7 MiB. SQLite sorts no more than its cache in memory.
    const rows = 20_000;
    await start(0, module, runtime);
    const { tenants } = await connect();
    await tenants.of('large', PATIENT).fill(rows);
    expect(await tenants.of('large', PATIENT).renew()).toBe(rows);
    await output('tenant copy-to large.db large');
    await stop(0);

    await start(0, { ...module, migrations: 3 }, runtime);
    await output('tenant copy-from large.db copied');
    for (const key of ['large', 'copied']) {
      expect(await tenants.of(key, PATIENT).add('next')).toBe(rows + 1);
      expect(await tenants.of(key, PATIENT).check()).toEqual({ indexes: 2, integrity: 'ok' });
    }
    context.skip(!canMakeRootReadOnly(), 'passed, but this computer cannot make the root read-only');
  },
);

test('another member serves a tenant whose query never ends, also if that was its first use after a deploy', async () => {
  const { start, stop, connect, healthy } = await tenantMembers(3, 3, { numGroups: 1 });
  await Promise.all([0, 1, 2].map((place) => start(place)));
  await healthy();
  const { tenants } = await connect();
  await tenants.of('a', PATIENT).add('first');
  await Promise.all([0, 1, 2].map((place) => stop(place).then(() => start(place, { migrations: 2 }))));
  await healthy();
  // Their slow queries overlap, and must not hold the group on its leader.
  const load = { isOn: true };
  const neighbours = [0, 2_500].map(async (laterMs) => {
    for (let ms = 5_000 + laterMs; load.isOn; ms = 5_000) await tenants.of(`${laterMs}`, PATIENT).slow(ms);
  });
  await expect(tenants.of('a', { timeoutMs: 5_000 }).slow(600_000)).rejects.toMatchObject({ code: 'Timeout' });
  expect(await tenants.of('a', PATIENT).add('second')).toBe(2);
  load.isOn = false;
  await Promise.all(neighbours);
});

test('an operator lists, copies, replaces and removes tenants, and restores a backup of them', async () => {
  const { start, stop, connect, output, flotilla, at } = await tenantMembers(1, 1);
  await start(0);
  const { tenants } = await connect();
  await Promise.all([
    tenants.of('a\tb').add('x'),
    tenants.of('large', PATIENT).fill(5_000),
    tenants.of().add('no key'),
  ]);
  expect(await output('tenant list')).toMatch(/^\t\d+\t1\t\S+\na\\\w+b\t\d+\t1\t\S+\nlarge\t\d{7}\t1\t\S+\n$/);
  const [each, sum, thrown] = await Promise.all([
    output('tenant query count'),
    output('tenant query count --sum'),
    flotilla('tenant query slow --args [{"valueOf":0,"toString":0}] --prefix la --sum'),
  ]);
  expect([each, sum]).toEqual([expect.stringMatching(/^\t1\na\\\w+b\t1\nlarge\t5000\n$/), '5002\n']);
  expect(thrown).toMatchObject({ code: 1, stdout: '', stderr: expect.stringContaining('"large"') });
  expect(JSON.parse(await output('tenant show large --json'))).toMatchObject({
    key: 'large',
    migrations: 1,
    leader: 1,
    nodes: [1],
  });
  const { bytes } = JSON.parse(await output('tenant show large --json'));
  const load = { isOn: true };
  const busiest = output('tenant top --limit 2 --json').finally(() => (load.isOn = false));
  while (load.isOn) await tenants.of('a\tb').names();
  expect(JSON.parse(await busiest).tenants).toMatchObject([
    { database: 'default', key: 'a\tb', leader: 1, callsPerSecond: expect.toSatisfy((rate: number) => rate > 0) },
    { key: 'large', bytes, callsPerSecond: 0 },
  ]);
  const [largest, vshards, top] = await Promise.all(
    ['tenant top --sort bytes', 'vshards --sort bytes --json', 'top --json'].map((command) =>
      output(`${command} --interval-ms 100`),
    ),
  );
  expect(largest).toMatch(/^.*\ndefault +large .*\n(.*\n)?default +a\\\w+b /);
  expect(JSON.parse(vshards!).vshards[0].fileBytes).toBe(bytes);
  expect(JSON.parse(top!).nodes[0].fileBytes).toBeGreaterThan(bytes);
  await output('tenant copy-to large.db large');
  await output('tenant copy-from large.db second');
  expect(JSON.parse(await output('status --json'))).toMatchObject({ tenants: { count: 4, unmigrated: 0 } });
  const codes = [
    'tenant copy-from large.db',
    'tenant remove large',
    'tenant show none',
    'tenant copy-to x none',
    'tenant copy-to large.db large',
  ].map(flotilla);
  expect((await Promise.all(codes)).map(({ code }) => code)).toEqual([6, 6, 3, 3, 2]);
  await output('tenant remove large --yes');
  const made = JSON.parse(await output('backup saved.gz --json'));
  expect(made).toMatchObject({ exactness: 'exact', tenants: { count: 3, damaged: [] } });
  expect(JSON.parse(await output('backup inspect saved.gz --json'))).toMatchObject({
    tenants: made.tenants,
    groups: made.groups,
  });
  await output('tenant copy-from large.db --yes');
  expect(await tenants.of().count()).toBe(5_000);
  await output('tenant copy-from saved.gz --yes');
  expect(await tenants.of().count()).toBe(1);
  await stop(0);

  await output('restore saved.gz --data-folder restored --replaces-cluster');
  await start(0, { folder: at('restored'), migrations: 2 });
  const counts = await tenants
    .list({ query: 'count', ...PATIENT })
    .page()
    .then(({ items }) => items);
  expect(counts).toEqual([
    { key: NO_KEY, result: 1 },
    { key: 'a\tb', result: 1 },
    { key: 'second', result: 5_000 },
  ]);
  expect(await tenants.of('second').add('next')).toBe(5_001);
});

test('an operator isolates a tenant with the others of its vShard, repeats that, and chooses its member', async () => {
  const { start, connect, output, flotilla, healthy } = await tenantMembers(3, 3, { numGroups: 1 });
  await Promise.all([0, 1, 2].map((place) => start(place)));
  await healthy();
  const { tenants } = await connect();
  const vshardOf = (key: string): number => vshardOfTenant(checkTenantKey(key));
  const sharer = Array.from({ length: 20_000 }, (_, at) => `s${at}`).find((key) => vshardOf(key) === vshardOf('hot'))!;
  const keys = ['hot', sharer, 'other'];
  await Promise.all(keys.map((key) => tenants.of(key, PATIENT).add(key)));
  const json = async (words: string) => JSON.parse(await output(`tenant ${words} --json`));

  const first = await json('isolate hot');
  expect(first).toMatchObject({ key: 'hot', vshard: vshardOf('hot'), group: 2, otherTenants: 1 });
  expect(await json('isolate hot')).toMatchObject({ group: 2, otherTenants: 1 });
  const node = (first.node % 3) + 1;
  expect(await json(`isolate hot --to ${node}`)).toMatchObject({ group: 2, node });
  for (const key of keys) expect(await tenants.of(key, PATIENT).names()).toEqual([key]);
  expect(await Promise.all(keys.map(async (key) => (await json(`show ${key}`)).group))).toEqual([2, 2, 1]);
  const refused = await Promise.all(['tenant isolate none', 'tenant isolate other --to 9'].map(flotilla));
  expect(refused.map(({ code }) => code)).toEqual([3, 3]);
});

test('an operator finds a timer that a full tenant holds up, and drops it', async () => {
  const members = await tenantMembers(1, 1, { tenantBytesMax: 262_144 });
  await members.start(0);
  const { tenants } = await members.connect();
  await tenants.of('acme').addAt(0, 'x'.repeat(100_000));
  await tenants.of('acme').addAt(0, 'y'.repeat(100_000));
  await until('the status names the tenant', async () => (await members.flotilla('status')).output.includes('"acme"'));
  const [, id] = /timer (\S+): add/.exec(await members.output('machine show default acme'))!;
  await members.output(`machine drop default ${id} --timer-of acme`);
  expect((await members.flotilla(`machine drop default ${id} --timer-of acme`)).code).toBe(3);
});

test('an operator lists failed timers, retries them all, and gets a report of a restore', async () => {
  const { start, connect, output, flotilla, at } = await tenantMembers(1, 1);
  await start(0);
  const { tenants } = await connect();
  await Promise.all(['a', 'b'].map((key) => tenants.of(key).refuseSoon(key)));
  const listed = () => output('machine work default --timers');
  await until('both have failed', async () => (await listed()).match(/timer \S+: refuse/g)?.length === 2);
  expect(JSON.parse(await output('machine retry default --timers --json'))).toEqual({ retried: 2 });
  const [, id] = await until(
    'it has failed again',
    async () => /\ta\t.* timer (\S+):/.exec(await listed()) ?? undefined,
  );
  await output(`backup ${at('backup')}`);
  await output(`machine drop default ${id} --timer-of a`);
  expect((await flotilla(`machine retry default ${id} --timer-of a`)).code).toBe(3);
  expect(await output(`tenant copy-from ${at('backup')} a --yes`)).toContain(`set aside: timer ${id}`);
  expect(JSON.parse(await output(`tenant copy-from ${at('backup')} a --yes --json`))).toMatchObject({
    restored: { timerCount: 0, setAside: [{ id, command: 'refuse', args: ['a'] }], effects: [] },
  });
});

test('work, retry and drop select by the name of the function', async () => {
  const { start, connect, output } = await tenantMembers(1, 1);
  await start(0);
  await (await connect()).tenants.of('a').refuseSoon('a bug');
  const hasFailed = async () => (await output('machine work --name refuse')).includes('refuse');
  const order = async (words: string) => JSON.parse(await output(`machine ${words} --json`));
  await until('it has failed', hasFailed);
  expect(await output('machine work --name add')).toBe('');
  expect(await order('drop default --name add')).toEqual({ dropped: 0 });
  expect(await order('retry default --name refuse')).toEqual({ retried: 1 });
  await until('it has failed again', hasFailed);
  expect(await order('drop default --name refuse')).toEqual({ dropped: 1 });
});

test('the last of three members gives a stale backup, and recovers all that it has after a kill', async () => {
  const { start, connect, output, running, at, healthy } = await tenantMembers(3, 3, { compaction: { entries: 16 } });
  await Promise.all([0, 1, 2].map((place) => start(place)));
  const { client, tenants } = await connect();
  await healthy();
  await tenants.of('large', PATIENT).fill(5_000);
  for (let round = 0; round < 3; round++)
    await Promise.all(KEYS.map((key) => tenants.of(key, PATIENT).add(`${round}`)));
  await until('all have applied it', async () => {
    const applied = (await client.admin.statuses()).map(
      (answer) => answer.reachable && answer.report.groups.map(({ appliedIndex }) => appliedIndex).join(),
    );
    return new Set(applied).size === 1;
  });
  await Promise.all([0, 1].map((place) => running[place]!.end('SIGKILL')));
  expect(JSON.parse(await output('backup rest --consistency stale --json'))).toMatchObject({
    tenants: { count: KEYS.length + 1, damaged: [] },
  });
  await running[2]!.end('SIGKILL');
  await output('recover --data-folder 2 --yes');
  await start(2);
  await start(0, { folder: at('new'), existingCluster: true });
  for (const key of KEYS) expect(await tenants.of(key, PATIENT).names()).toEqual(['0', '1', '2']);
  expect(await tenants.of('large', PATIENT).add('next')).toBe(5_001);
});
