// The timers, effects and messages of tenants, in virtual time.
import { qualifiedKey } from '@flotilla/protocol/internal';
import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { factsOfTenant } from '@flotilla/tenants/internal';
import { expect, expectTypeOf, test } from 'vitest';
import { defineMachine, type Failure } from '../src/index.js';
import { type Database, defineDatabase, sqliteInMemory } from '../src/sqlite.js';
import { LocalCluster } from '../src/testing.js';

const HOUR = 3_600_000;
const note = (db: Database, text: unknown): void =>
  void db.prepare('INSERT INTO notes (text) VALUES (?)').run(String(text));

/** Each step is SQL, or a method of `db` with its arguments. `$last` stands for the last id. */
type Step =
  | string
  | readonly [method: 'schedule' | 'cancel' | 'effect' | 'send' | 'remove' | 'throw', ...args: unknown[]];

function run(db: Database, ...steps: Step[]): unknown[] {
  const results: unknown[] = [];
  for (const step of steps) {
    if (typeof step === 'string') db.exec(step);
    else if (step[0] === 'throw') throw new RangeError('as asked');
    else {
      const args = step
        .slice(1)
        .map((each) => (each === '$last' ? results.findLast((id) => typeof id === 'string') : each));
      results.push((db[step[0]] as (...args: unknown[]) => unknown)(...args));
    }
  }
  return results;
}

const mails: string[] = [];
const code = {
  migrations: ['CREATE TABLE notes (text TEXT, padding BLOB)'],
  commands: {
    run,
    note,
    later: (db: Database, ms: number, ...steps: Step[]) => db.schedule(db.now + ms, 'run', ...steps),
    heard: (db: Database, text: string) => note(db, `${text} from ${db.sender?.machine} ${String(db.sender?.key)}`),
    failed: (db: Database, { name }: Failure) => note(db, name),
    nested(db: Database, ...steps: Step[]) {
      try {
        db.transactionSync(() => run(db, ...steps));
      } catch {
        note(db, 'caught');
      }
    },
    cancelFirst: (db: Database, ids: string[]) => ids.findIndex((id) => db.cancel(id)),
  },
  queries: {
    texts: (db: Database) =>
      db
        .prepare<{ text: string }>('SELECT text FROM notes')
        .all()
        .map(({ text }) => text),
    remove: (db: Database) => db.remove(),
  },
};
const team = defineDatabase({
  ...code,
  tenantBytesMax: 262_144,
  effects: {
    async mail(text: string) {
      if (text === 'bounce' || (text === 'once' && this.attempt === 1))
        throw Object.assign(new TypeError(text), { retry: text === 'once' });
      mails.push(text);
      return `sent ${text}`;
    },
    async call(...steps: Step[]) {
      try {
        await this.instance.run(...steps);
      } finally {
        await this.instance.run('SELECT 1');
      }
    },
    async stream(words: string[]) {
      for (const word of words) void this.instance.note(word);
      return (await this.instance.texts()).length;
    },
  },
});
const echo = defineMachine({
  initial: () => ({}),
  commands: {
    later() {
      return this.schedule(this.now + HOUR, 'echo', 'late');
    },
    echo(_state, text: string) {
      this.send('team', this.sender?.key, 'heard', text);
    },
  },
});
const machines = { team, echo };
type Cluster = LocalCluster<typeof echo, typeof machines>;
const INSERT = "INSERT INTO notes (text) VALUES ('row')";
const FILL = "INSERT INTO notes VALUES ('fill', randomblob(150000))";

function withCluster(steps: (cluster: Cluster, wait: (ms: number) => Promise<void>) => Promise<void>): Promise<void> {
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const play = async (): Promise<void> => {
    mails.length = 0;
    await using cluster = await LocalCluster.start({ machines, runtime, config: { numGroups: 2 }, onTimerFailed() {} });
    await steps(cluster as Cluster, (ms) => delay(runtime, ms));
  };
  return world.settle(play(), { deadlineMs: 600_000 });
}

test('a timer runs once, in its order, through a crash, and ends with its tenant', () =>
  withCluster(async (cluster) => {
    const teams = cluster.machine('team');
    const [a, b] = [teams.of('a'), teams.of('b')];
    await Promise.all([
      a.later(2 * HOUR, ['schedule', 0, 'note', 'third']),
      a.later(HOUR, INSERT),
      a.later(HOUR, INSERT, ['throw']),
      b.later(HOUR, INSERT),
    ]);
    expect(await teams.show('a')).toMatchObject({ timerCount: 3, timers: [{ command: 'run' }, {}, {}] });
    await teams.remove('b');
    const leader = await cluster.leader('a');
    await cluster.crash(leader);
    await cluster.restart(leader);
    await cluster.advance(3 * HOUR);
    expect([await a.texts(), (await teams.list().page()).items]).toEqual([['row', 'third'], ['a']]);
    expect(await teams.show('a')).toMatchObject({ timerCount: 0, failedTimers: [{ error: { name: 'RangeError' } }] });
  }));

test('cancel tells what was waiting, also for timers that have run or that are overdue', () =>
  withCluster(async (cluster) => {
    const a = cluster.machine('team').of('a');
    const ids = await Promise.all([1, 2, 3, 4, 5].map((hours) => a.later(hours * HOUR, INSERT)));
    for (const id of ids.slice(0, 4)) expect(await a.run(['cancel', id], ['cancel', id])).toEqual([true, false]);
    expect(await a.cancelFirst([...ids.slice(0, 4), 'nonsense', '0'.repeat(32), ids[4]!])).toBe(6);
    expect((await a.run(['effect', 'mail', ['never']], ['cancel', '$last'], ['cancel', null])).slice(1)).toEqual([
      true,
      false,
    ]);
    // The first of two timers that are due together cancels the second.
    const [first] = (await a.run(['schedule', 4e12, 'note', 'cancelled'])) as [string];
    await a.run(['schedule', 4e12 - 1, 'cancelFirst', [first]]);
    await cluster.advance(4e12);
    expect([await a.texts(), mails]).toEqual([[], []]);
  }));

test('whatever undoes rows also undoes orders', () =>
  withCluster(async (cluster) => {
    const a = cluster.machine('team').of('a');
    const mail = (text: string): Step => ['effect', 'mail', [text]];
    const kept = await a.later(HOUR, mail('timer'));
    await Promise.allSettled([
      a.run(mail('1')),
      a.run(mail('no'), ['cancel', kept], ['throw']),
      a.run(INSERT, mail('no'), ['remove'], ['throw']),
      a.nested(mail('no'), ['cancel', kept], ['remove'], ['throw']),
      a.run(
        'SAVEPOINT "X"',
        mail('2'),
        'SAVEPOINT x',
        mail('no'),
        'SAVEPOINT y',
        mail('no'),
        'ROLLBACK TRANSACTION TO [x];',
        mail('3'),
        'RELEASE x',
        'RELEASE x',
      ),
      a.run('BEGIN', ['schedule', 0, 'note', 'no'], 'ROLLBACK', ['schedule', 0, 'run', mail('4')]),
      a.run(mail('no'), FILL, FILL),
    ]);
    await cluster.advance(2 * HOUR);
    expect([mails.toSorted(), await a.texts()]).toEqual([['1', '2', '3', '4', 'timer'], ['caught']]);
  }));

test('an order that the leader refuses fails its command with its rows, and no other of its batch', () =>
  withCluster(async (cluster) => {
    const teams = cluster.machine('team');
    const refused = (to: unknown[]) => teams.of('a').run(INSERT, ['send', ...to]);
    const calls = [
      refused(['nobody', 'k', 'x']),
      teams.of('a').note(1),
      refused(['echo', 'k', 'misspelt']),
      teams.of('a').note(2),
      refused(['team', 'k'.repeat(81), 'note']),
    ];
    expect((await Promise.allSettled(calls)).map(({ status }) => status === 'fulfilled')).toEqual([
      false,
      true,
      false,
      true,
      false,
    ]);
    await expect(teams.of('new').run(['send', 'nobody', 'k', 'x'])).rejects.toMatchObject({ code: 'InvalidArgument' });
    await expect(teams.of('a').remove()).rejects.toMatchObject({ code: 'InvalidArgument' });
    expect([await teams.of('a').texts(), (await teams.list().page()).items]).toEqual([['1', '2'], ['a']]);
  }));

test('effects are retried, tell their tenant, call it, and wait for an operator', () =>
  withCluster(async (cluster, wait) => {
    const teams = cluster.machine('team');
    const listed = async () => {
      const items = [];
      for await (const item of teams.listWork()) items.push(item);
      return items;
    };
    await teams
      .of('a')
      .run(['effect', 'mail', ['once'], { done: 'note' }], ['effect', 'mail', ['bounce'], { failed: 'failed' }]);
    await teams.of('b').run(['effect', 'stream', [['x', 'y', 'z']], { done: 'note' }]);
    const [id] = (await teams.of('c').run(['effect', 'mail', ['bounce']])) as [string];
    await wait(3_000);
    expect([await teams.of('a').texts(), await teams.of('b').texts()]).toEqual([
      ['TypeError', 'sent once'],
      ['x', 'y', 'z', '3'],
    ]);
    expect(await listed()).toMatchObject([{ key: 'c', id, state: 'failed' }]);
    expect(await teams.retryWork('c', id)).toBe(true);
    await cluster.idle();
    expect([await teams.dropWork('c', id), await teams.dropWork('c', id), await listed()]).toEqual([true, false, []]);
  }));

test('messages go in order between tenants and instances, are refused with their rows, and outlive their sender', () =>
  withCluster(async (cluster) => {
    const teams = cluster.machine('team');
    const texts = ['1', '2', '3'];
    await teams
      .of('a')
      .run(...texts.map((text): Step => ['send', 'echo', 'e', 'echo', text]), [
        'send',
        { machine: 'team', key: 'refuses', failed: 'failed' },
        'run',
        INSERT,
        ['throw'],
      ]);
    await teams
      .of('gone')
      .run(INSERT, ['send', 'team', 'b', 'heard', 'bye'], ['effect', 'mail', ['last'], { done: 'note' }], ['remove']);
    await cluster.idle();
    expect((await teams.of('a').texts()).filter((text) => text !== 'RangeError')).toEqual(
      texts.map((text) => `${text} from echo e`),
    );
    expect([await teams.of('a').texts(), await teams.of('b').texts(), mails]).toEqual([
      expect.arrayContaining(['RangeError']),
      ['bye from team gone'],
      ['last'],
    ]);
    expect((await teams.list().page()).items).toEqual(['a', 'b']);
  }));

test('timers and messages wait while their tenant is full, cannot be migrated, or lacks their command', () =>
  withCluster(async (cluster, wait) => {
    const teams = cluster.machine('team');
    const deploy = async (definition: object): Promise<void> => {
      for (const name of cluster.names)
        await cluster.restart(name, { machines: { echo, team: defineDatabase({ ...code, ...definition }) } });
    };
    await teams.of('full').run(FILL, ['schedule', 0, 'run', FILL]);
    await teams.of('other').run(['send', 'team', 'full', 'run', FILL]);
    await teams.of('odd').run(INSERT, INSERT, ['schedule', 4e12, 'note', 'timer']);
    await wait(30_000);
    expect(await teams.of('full').texts()).toEqual(['fill']);

    await deploy({
      migrations: [...code.migrations, 'CREATE UNIQUE INDEX once ON notes (text) WHERE padding IS NULL'],
    });
    await wait(30_000);
    expect(await teams.of('full').texts()).toEqual(['fill', 'fill', 'fill']);
    await expect(cluster.advance(4e12, { timeoutMs: 15_000 })).rejects.toMatchObject({ code: 'Timeout' });
    await deploy({ commands: { run } });
    await wait(30_000);
    await deploy({});
    await wait(30_000);
    expect(await teams.of('odd').texts()).toEqual(['row', 'row', 'timer']);
  }));

test('a timer migrates its tenant in an entry of its own, which stays if the timer does not fit', () =>
  withCluster(async (cluster, wait) => {
    const teams = cluster.machine('team');
    await teams.of('a').later(60_000, FILL, FILL);
    const changed = defineDatabase({
      ...code,
      tenantBytesMax: 262_144,
      migrations: [...code.migrations, 'CREATE TABLE added (id)'],
    });
    for (const name of cluster.names) await cluster.restart(name, { machines: { echo, team: changed } });
    const facts = () => factsOfTenant(cluster.client, qualifiedKey('team', 'a'));
    expect(await facts()).toMatchObject({ migrations: 1 });
    await wait(90_000);
    expect([await facts(), await teams.show('a')]).toMatchObject([{ migrations: 2 }, { timerCount: 1 }]);
  }));

test('an operator drops a timer that never fits, and the later ones run', () =>
  withCluster(async (cluster, wait) => {
    const [teams, echoes] = [cluster.machine('team'), cluster.machine('echo')];
    const [id] = await teams.of('a').run(['schedule', 0, 'run', FILL, FILL], ['schedule', 0, 'note', 'later']);
    await wait(15_000);
    expect(await teams.of('a').texts()).toEqual([]);
    expect(await teams.dropWork('a', id as string)).toBe(true);
    await cluster.idle();
    expect([await teams.of('a').texts(), await teams.dropWork('a', id as string)]).toEqual([['later'], false]);

    expect(await echoes.dropWork('e', await echoes.of('e').later())).toBe(true);
    expect(await echoes.show('e')).toMatchObject({ timerCount: 0, timers: [] });
  }));

test('a tenant that returns gives no timer an id that its earlier rows may have', () =>
  withCluster(async (cluster, wait) => {
    const teams = cluster.machine('team');
    const [old] = await teams.of('a').run(['schedule', 4e12, 'note', 'old']);
    await teams.remove('a');
    await wait(1_000);
    expect((await teams.of('a').run(['schedule', 4e12, 'note', 'new'], ['cancel', old]))[1]).toBe(false);
  }));

test('an effect uses up no attempts while its tenant is full', () =>
  withCluster(async (cluster, wait) => {
    const tenant = cluster.machine('team').of('a');
    await tenant.run(FILL, ['effect', 'call', [FILL, INSERT], { attempts: 1, failed: 'failed' }]);
    await wait(20_000);
    await tenant.run('DELETE FROM notes');
    await wait(40_000);
    expect(await tenant.texts()).toEqual(['fill', 'row']);

    await tenant.run(['effect', 'call', [['throw']], { attempts: 1, failed: 'failed' }]);
    await cluster.idle();
    expect(await tenant.texts()).toEqual(['fill', 'row', 'RangeError']);
  }));

test('a database in memory checks orders, and runs only a removal', async () => {
  await using teams = await sqliteInMemory({ ...code, numGroups: 1 });
  const [id] = await teams.of('a').run(INSERT, ['schedule', 0, 'note', 'never']);
  expect(await teams.of('b').run(['cancel', id])).toEqual([false]);
  expect(await teams.of('a').run(['cancel', id], ['cancel', id])).toEqual([true, false]);
  await expect(teams.of('a').run(['schedule', 0, 'misspelt'])).rejects.toMatchObject({ code: 'InvalidArgument' });
  expect(await teams.of('a').texts()).toEqual(['row']);
  await teams.of('a').run(['remove']);
  expect(await teams.of('a').texts()).toEqual([]);
});

test('the types check the names and arguments of timers, effects and messages', () => {
  type Db = Database<{ commands: typeof commands; effects: typeof effects }, { echo: typeof echo }>;
  const effects = { mail: async (_to: string) => 1 };
  const commands = {
    expire: (_db: Db, _email: string) => undefined,
    sent: (_db: Db, _result: number, _to: string) => undefined,
    invite(db: Db, email: string) {
      // @ts-expect-error The name is misspelt.
      db.schedule(0, 'expier', email);
      // @ts-expect-error The argument has another type.
      db.schedule(0, 'expire', 1);
      db.effect('mail', [email], { done: 'sent' });
      // @ts-expect-error That command does not take the result.
      db.effect('mail', [email], { done: 'expire' });
      db.send('echo', 'key', 'echo', email);
      // @ts-expect-error The receiver has no such command.
      db.send('echo', 'key', 'ecko', email);
      return db.schedule(0, 'expire', email);
    },
  };
  expect(defineDatabase({ migrations: [], commands, effects }).effects).toBe(effects);
});

test('functions that are written within `defineDatabase` have their names checked without annotations', () => {
  const { commands, queries } = defineDatabase({
    migrations: [],
    commands: {
      expire: (db, email: string) => db.prepare('DELETE FROM invites WHERE email = ?').run(email).changes,
      invite(db, email: string) {
        // @ts-expect-error The name is misspelt.
        db.schedule(0, 'expier', email);
        // @ts-expect-error So is this one.
        db.effect('male', [email]);
        // @ts-expect-error And this one.
        db.effect('mail', [email], { failed: 'expier' });
        db.effect('mail', [email], { failed: 'expire' });
        return db.schedule(0, 'expire', email);
      },
    },
    queries: { key: (db, times: number) => String(db.key).repeat(times) },
    effects: {
      async mail(email: string) {
        expectTypeOf(await this.instance.expire(email)).toEqualTypeOf<number>();
      },
    },
  });
  expectTypeOf(commands.invite).returns.toEqualTypeOf<string>();
  expectTypeOf(queries!.key).returns.toEqualTypeOf<string>();
});
