import { rm, writeFile } from 'node:fs/promises';
import { DatabaseSync } from 'node:sqlite';
import { readMigrations } from '@flotilla/sqlite-engine/internal';
import { expect, expectTypeOf, test } from 'vitest';
import { newGroup } from './group.js';

const SCHEMA = 'CREATE TABLE tickets (number INTEGER, code DEFAULT (hex(randomblob(4))))';
const PATIENT = { timeoutMs: 100_000 };

const ticketGroup = (size: number) =>
  newGroup(size, {
    migrations: [SCHEMA],
    commands: {
      draw(db, busyMs: number = 0) {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, busyMs);
        const { number } = db.prepare<{ number: number }>('SELECT count(*) + 1 AS number FROM tickets').get()!;
        db.prepare('INSERT INTO tickets (number) VALUES (?)').run(number);
        return number;
      },
      run: (db, sql: string) => db.exec(sql),
      giveBack: (_db, value: unknown) => value,
    },
    queries: { all: (db) => db.prepare('SELECT * FROM tickets').all() },
  });

test('members take turns, so each gets its commands through while the others never pause', async () => {
  const { start } = await ticketGroup(3);
  const members = await Promise.all([1, 2, 3].map((id) => start(id)));
  expectTypeOf(members[0]!.commands.draw).toEqualTypeOf<(busyMs?: number) => Promise<number>>();
  const drawn = members.map((): number[] => []);
  await Promise.all(
    members.map(async ({ commands }, at) => {
      while (drawn.some(({ length }) => length < 20)) drawn[at]!.push(await commands.draw());
    }),
  );
  const numbers = drawn.flat().sort((a, b) => a - b);
  expect(numbers).toEqual(numbers.map((_, at) => at + 1));
  const running = Promise.all([members[0]!.commands.draw(), members[0]!.commands.draw()]);
  await members[0]!.stop();
  expect(await running).toEqual([numbers.length + 1, numbers.length + 2]);
  expect(await (await start(1)).queries.all()).toEqual(await members[1]!.queries.all());
});

test('a copy is a plain database, from which a new cluster starts, and fills a member that joins', async () => {
  const [old, next] = [await ticketGroup(1), await ticketGroup(1)];
  const first = await old.start(1);
  await first.commands.draw();
  const startFrom = old.path('copy');
  await first.copyTo(startFrom);
  await expect(first.copyTo(startFrom)).rejects.toThrow('exists already');
  const rows = await first.queries.all();
  const plain = new DatabaseSync(startFrom);
  expect(plain.prepare('SELECT * FROM tickets').all()).toEqual(rows);
  plain.close();
  await writeFile(old.path('text'), 'not a database, but long enough to be read as one');
  await expect(next.start(1, { startFrom: old.path('text') })).rejects.toThrow(/startFrom.*not a database/);
  const founder = await next.start(1, { startFrom });
  const joiner = await next.start(2, { join: true });
  await founder.node.addMember(2, next.addresses[1]!);
  expect(await joiner.queries.all()).toEqual(rows);
  expect(await joiner.commands.draw()).toBe(2);
});

test('a new migration runs, and an edited or failing one, or a missing database, is refused', async () => {
  const { start, path } = await ticketGroup(1);
  const draw = async (...migrations: string[]) => {
    await using member = await start(1, { migrations });
    return await member.commands.draw();
  };
  const more = 'INSERT INTO tickets (number) VALUES (0)';
  expect(await draw(SCHEMA)).toBe(1);
  await expect(draw(`${SCHEMA} STRICT`)).rejects.toThrow('migrations[0]: differs');
  await expect(draw(SCHEMA, `${more}; nonsense`)).rejects.toThrow('migrations[1]: failed');
  expect([await draw(SCHEMA, more), await draw(SCHEMA)]).toEqual([3, 4]);
  await rm(path('1/machines'), { recursive: true });
  await expect(start(1)).rejects.toThrow('is missing');
});

test('a slow command gets its turn while another member never pauses', async () => {
  const [busy, slow] = await (await ticketGroup(3)).startAll();
  const load = { isOn: true };
  const loading = (async () => {
    while (load.isOn) await busy!.with(PATIENT).commands.draw();
  })();
  const number = await slow!.with(PATIENT).commands.draw(1_500);
  expect(await busy!.with(PATIENT).commands.draw()).toBeGreaterThan(number);
  load.isOn = false;
  await loading;
});

test('a value that becomes a promise after its trial does not make the outcome definite', async () => {
  const { commands } = await (await ticketGroup(1)).start(1);
  let looks = 0;
  const then = (_resolve: unknown, reject: (error: unknown) => void) => reject({ outcome: 'definite' });
  const value = new Proxy({}, { get: () => (looks++ === 0 ? undefined : then) });
  await expect(commands.giveBack(value)).rejects.toMatchObject({ outcome: 'unknown' });
});

test('a survivor without a majority answers local queries, also after a restart', async () => {
  const { start, startAll } = await ticketGroup(3);
  const [first, ...others] = await startAll();
  await first!.with(PATIENT).commands.draw();
  const rows = await first!.queries.all();
  await Promise.all(others.map(({ stop }) => stop()));
  expect(await first!.with({ consistency: 'local' }).queries.all()).toEqual(rows);
  await first!.stop();
  const again = await start(1);
  expect(await again.with({ consistency: 'local' }).queries.all()).toEqual(rows);
  await expect(again.with({ timeoutMs: 200 }).queries.all()).rejects.toThrow('Timeout');
});

test('a founder with another file stops only itself, although it starts first and has migrations to run', async () => {
  const [old, { start, failures }] = [await ticketGroup(1), await ticketGroup(3)];
  const first = await old.start(1);
  await first.commands.draw();
  const startFrom = old.path('copy');
  await first.copyTo(startFrom);
  const [wrong, right] = [await start(1), await start(2, { startFrom })];
  await right.node.whenLeader();
  await expect(right.ready({ timeoutMs: 1_000 })).rejects.toThrow('Timeout');
  await start(3, { startFrom });
  await expect(wrong.ready(PATIENT)).rejects.toThrow('startFrom');
  expect(await right.with(PATIENT).commands.draw()).toBe(2);
  expect(new Set(failures.map(({ id }) => id))).toEqual(new Set([1]));
});

test('two of three founders are enough', async () => {
  const { start } = await ticketGroup(3);
  const [first] = [await start(1), await start(2)];
  await first.with(PATIENT).commands.run('SAVEPOINT only_in_the_new_format');
  expect(await (await start(3)).with(PATIENT).commands.draw()).toBe(1);
});

test('a member whose database is lost is rebuilt under its id', async () => {
  const { start, startAll, path } = await ticketGroup(3);
  const [first] = await startAll();
  await first!.with(PATIENT).commands.draw();
  await first!.stop();
  await rm(path('1/machines'), { recursive: true });
  expect(await (await start(1)).with(PATIENT).commands.draw()).toBe(2);
});

test('the migrations of Drizzle Kit are deployed one member at a time under load, and lose no row', async () => {
  const scripts = (await readMigrations(new URL('testdata/drizzle', import.meta.url))).map(({ sql }) => sql);
  const { start, startAll, failures } = await newGroup(3, {
    migrations: scripts.slice(0, 1),
    commands: {
      sign(db) {
        const team = db.prepare('INSERT INTO teams (name) VALUES (hex(randomblob(8)))').run().lastInsertRowid;
        db.prepare("INSERT INTO players (team, name) VALUES (?, 'Ada')").run(team);
      },
    },
    queries: {
      count: (db) => db.prepare('SELECT count(*) AS n FROM players JOIN teams ON team = teams.id').get()!['n'],
    },
  });
  const members = await startAll();
  let signed = 0;
  for (let count = 2; count <= scripts.length; count++) {
    for (const at of members.keys()) {
      const load = { isOn: true };
      const callers = members.toSpliced(at, 1).map(async (member) => {
        while (load.isOn)
          await member
            .with(PATIENT)
            .commands.sign()
            .then(() => signed++);
      });
      await members[at]!.stop();
      members[at] = await start(at + 1, { migrations: scripts.slice(0, count) });
      await members[at].ready(PATIENT);
      load.isOn = false;
      await Promise.all(callers);
    }
  }
  expect(await Promise.all(members.map(({ queries }) => queries.count()))).toEqual([signed, signed, signed]);
  expect(failures).toEqual([]);
});

test('the single database refuses the key of a tenant', async () => {
  const member = await (await ticketGroup(1)).start(1);
  expect(() => member.of('a' as never)).toThrow(
    expect.objectContaining({ code: 'InvalidArgument', details: expect.objectContaining({ argument: 'key' }) }),
  );
});
