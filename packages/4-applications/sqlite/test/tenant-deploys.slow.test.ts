import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { until } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import type { Database } from '../src/index.js';
import { NOTES } from './notes-database.js';
import { tenantCluster } from './tenant-cluster.js';

const PATIENT = { timeoutMs: 60_000 };
const [FIRST] = NOTES.migrations as [string];
const PHONE = 'ALTER TABLE notes ADD phone';
const KEYS = Array.from({ length: 12 }, (_, at) => `t${at}`);
const REFUSED = { code: 'InvalidConfig', outcome: 'definite' };

const addWithPhone = (db: Database, text: unknown, phone: string | null = null) =>
  Number(db.prepare('INSERT INTO notes (text, phone) VALUES (?, ?)').run(text as string, phone).lastInsertRowid);
const SECOND = { migrations: [FIRST, PHONE], commands: { ...NOTES.commands, add: addWithPhone } };

type Member = Awaited<ReturnType<typeof tenantCluster>>['members'][number];
const add = (member: Member, key: string, args: unknown[], options = {}): Promise<number> =>
  (member.of(key, { ...PATIENT, ...options }).add as (...all: unknown[]) => Promise<number>)(...args);

test('the calls of the first new member run on its release, also with an idempotency key', async () => {
  const { members, start } = await tenantCluster(3, { numGroups: 4 });
  await Promise.all(KEYS.map((key) => add(members[1]!, key, ['old'])));
  const renewed = await start(0, SECOND);
  await renewed.ready();
  await Promise.all(KEYS.map((key, at) => add(renewed, key, ['new', '555'], at % 2 ? { idempotencyKey: key } : {})));
  await Promise.all(KEYS.map((key) => add(members[1]!, key, ['older code'])));
  for (const key of KEYS)
    expect(await renewed.of(key, PATIENT).read('SELECT phone FROM notes WHERE id = 2')).toEqual([{ phone: '555' }]);
});

test('where no replica has the release, its migrations run, and only a changed function is refused', async () => {
  const { members, start } = await tenantCluster(2, { numGroups: 2, replicationFactor: 1 });
  const { node } = members[0]!;
  await until(
    'each member has a group',
    () => new Set([...node.routing().groups].flatMap(([id, { voters }]) => (id === 0 ? [] : voters))).size === 2,
    PATIENT,
  );
  await Promise.all(KEYS.slice(0, 8).map((key) => add(members[0]!, key, ['old'])));
  const renewed = await start(1, SECOND);
  await renewed.ready();
  const codes = new Set<string>();
  for (const key of KEYS) {
    expect(await renewed.of(key, PATIENT).read('SELECT phone FROM notes WHERE phone NOT NULL')).toEqual([]);
    const code = await add(renewed, key, ['new', '555']).then(
      () => 'stored',
      (error) => `${error.code} ${error.outcome}`,
    );
    const rows = await renewed.of(key, PATIENT).read("SELECT phone FROM notes WHERE text = 'new'");
    expect(rows).toEqual(code === 'stored' ? [{ phone: '555' }] : []);
    codes.add(code);
  }
  expect(codes).toEqual(new Set(['stored', 'InvalidArgument definite']));
});

test('a release whose migration fails for most tenants stops at its first member, and changes none', async () => {
  const { members, start, reports } = await tenantCluster(3);
  await Promise.all(KEYS.map((key) => add(members[0]!, key, ['old'])));
  const failed = Promise.withResolvers<unknown>();
  const migrations = [FIRST, 'CREATE TABLE harmless (a)', 'ALTER TABLE notes ADD rank INTEGER NOT NULL'];
  const bad = await start(1, { migrations, onFailed: failed.resolve });
  await expect(bad.ready()).rejects.toMatchObject({ ...REFUSED, details: { key: 'migrations[2]' } });
  expect(await failed.promise).toMatchObject(REFUSED);
  // The check may end before group 0 has a leader again.
  const failing = () => bad.readiness().checks.flatMap(({ ok, name }) => (ok ? [] : name));
  await until('only the release keeps it unready', () => failing().join() === 'release', PATIENT);
  await expect(add(bad, 'new', ['x'])).rejects.toMatchObject(REFUSED);
  for (const key of [...KEYS, 'new']) {
    await add(members[2]!, key, ['later']);
    expect(await members[2]!.of(key, PATIENT).read('SELECT count(*) AS n FROM flotilla_migrations')).toEqual([
      { n: 1 },
    ]);
  }
  expect((await reports()).map(({ release }) => release?.state).sort()).toEqual(['accepted', 'accepted', 'refused']);
});

test('one odd tenant does not stop a release', async () => {
  const { members, start } = await tenantCluster(1);
  for (const key of ['a', 'b', 'odd']) await add(members[0]!, key, [key]);
  const migrations = [FIRST, "ALTER TABLE notes ADD rank CHECK (text <> 'odd')"];
  const renewed = await start(0, { migrations });
  await renewed.ready();
  expect(await add(renewed, 'a', ['next'])).toBe(2);
  await expect(add(renewed, 'odd', ['next'])).rejects.toMatchObject(REFUSED);
});

test('a restart with the same release does not wait for the majority of group 1', async () => {
  const { members, start } = await tenantCluster(5, { numGroups: 4 });
  await Promise.all(members.map((member) => member.ready()));
  const votersOf = (group: number) => members[0]!.node.routing().groups.get(group)!.voters;
  await until('group 0 has all members', () => votersOf(0).length === 5, PATIENT);
  const placeOf = (id: number): number => members.findIndex(({ node }) => node.nodeId === id);
  const places = votersOf(1).map(placeOf);
  for (const place of places.slice(1)) await members[place]!.stop();
  const restarted = await start(members.findIndex((_, place) => !places.includes(place)));
  await expect(restarted.ready(AbortSignal.timeout(PATIENT.timeoutMs))).resolves.toBeUndefined();
});

test('after a release is taken back, the next one runs its own migration on every tenant', async () => {
  const { members, start, reports, at } = await tenantCluster(1);
  const [index, shout] = ['CREATE INDEX by_text ON notes (text)', 'UPDATE notes SET text = text || id'];
  for (const key of ['busy', 'idle']) await add(members[0]!, key, ['a']);
  const second = await start(0, { migrations: [FIRST, index, PHONE] });
  await second.of('busy', PATIENT).count();
  await second.copyTo(at('busy.sqlite'), { key: 'busy' });
  // Without a deploy that takes them back, this could be an edit.
  await expect(
    (await start(0, { migrations: [FIRST, shout], onFailed: () => undefined })).ready(),
  ).rejects.toMatchObject(REFUSED);
  await (await start(0)).ready();
  expect(await reports()).toMatchObject([{ unmigrated: 0 }]);
  const third = await start(0, { migrations: [FIRST, shout] });
  await third.ready();
  expect(await reports()).toMatchObject([{ unmigrated: 2 }]);
  await third.copyFrom(at('busy.sqlite'), { key: 'imported' });
  expect(await third.migrateAll()).toMatchObject({ migrated: 2 });
  for (const key of ['busy', 'idle', 'imported']) expect(await third.of(key).texts()).toEqual(['a1']);
});

test('a migration that was merged late runs, unless its place would change the schema', async () => {
  const { members, start, at } = await tenantCluster(1, { migrations: [FIRST] });
  const folderWith = (files: Record<string, string>): { migrations: string; onFailed: () => void } => {
    mkdirSync(at('migrations'), { recursive: true });
    for (const [name, sql] of Object.entries(files)) writeFileSync(join(at('migrations'), name), sql);
    return { migrations: at('migrations'), onFailed: () => undefined };
  };
  await add(members[0]!, 'a', ['a']);
  const copy = 'CREATE TABLE copy AS SELECT * FROM notes';
  await (await start(0, folderWith({ '1_first.sql': FIRST, '5_copy.sql': copy }))).migrateAll();
  const late = await start(0, folderWith({ '2_late.sql': 'CREATE TABLE late (a)' }));
  expect(await late.of('a', PATIENT).read('SELECT * FROM late')).toEqual([]);
  const wrong = await start(0, folderWith({ '3_phone.sql': PHONE }));
  await expect(wrong.ready()).rejects.toMatchObject({
    ...REFUSED,
    details: { key: join(at('migrations'), '3_phone.sql') },
  });
});

test('a file whose tool ran a later migration, but not an earlier one, gets only that', async () => {
  const { start, at } = await tenantCluster(1);
  const files = { '1_first': FIRST, '2_late': 'CREATE TABLE late (a)', '3_phone': PHONE };
  for (const [name, sql] of Object.entries(files)) {
    mkdirSync(at(`prisma/${name}`), { recursive: true });
    writeFileSync(at(`prisma/${name}/migration.sql`), sql);
  }
  const source = new DatabaseSync(at('source'));
  source.exec(`${FIRST}; ${PHONE}; CREATE TABLE _prisma_migrations (migration_name, finished_at DEFAULT 1, rolled_back_at);
      INSERT INTO _prisma_migrations (migration_name) VALUES ('1_first'), ('3_phone')`);
  source.close();
  const member = await start(0, { migrations: at('prisma') });
  await member.copyFrom(at('source'), { key: 'a' });
  expect(await member.of('a').read('SELECT phone FROM notes, late')).toEqual([]);
});

test('a corrected migration is refused if even one small tenant would lack a column, and a further one passes', async () => {
  const { members, start } = await tenantCluster(1, { onFailed: () => undefined });
  for (const key of KEYS) await members[0]!.of(key, PATIENT).fill(20);
  await add(await start(0, SECOND), 'small', ['a', '555']);
  await (await start(0)).ready();
  const email = 'ALTER TABLE notes ADD email';
  const corrected = await start(0, { migrations: [FIRST, `-- flotilla: edited\n${PHONE}; ${email}`] });
  await expect(corrected.ready()).rejects.toMatchObject({ ...REFUSED, details: { key: 'migrations' } });
  const further = await start(0, { migrations: [FIRST, PHONE, email] });
  expect(await further.of('small', PATIENT).read('SELECT phone, email FROM notes')).toEqual([
    { phone: '555', email: null },
  ]);
});

test('a new rebuild that loses a trigger is refused, but going back to a release that has run is not', async () => {
  const first = [FIRST, 'CREATE TRIGGER noted AFTER INSERT ON notes BEGIN SELECT 1; END'];
  const rebuilt = [...first, `DROP TABLE notes; ${FIRST}`];
  const { members, start } = await tenantCluster(1, { migrations: rebuilt, onFailed: () => undefined });
  await add(members[0]!, 'a', ['a']);
  await (await start(0, { migrations: first })).ready();
  const renamed = await start(0, { release: 'next' });
  await expect(renamed.ready()).rejects.toMatchObject({ ...REFUSED, details: { key: 'migrations[2]' } });
  await (await start(0)).ready();
});

test('an edited migration can be renamed only with the id of its earlier text', async () => {
  const { start, at } = await tenantCluster(1, { migrations: [FIRST], onFailed: () => undefined });
  const deploy = async (release: string, name: string, sql: string): Promise<Member> => {
    mkdirSync(at(release));
    writeFileSync(at(`${release}/1_first.sql`), FIRST);
    writeFileSync(at(`${release}/${name}.sql`), sql);
    const member = await start(0, { migrations: at(release) });
    await member.ready();
    return member;
  };
  await (await deploy('a', '2_note', "INSERT INTO notes (text) VALUES ('x')")).of('a', PATIENT).run('SELECT 1');
  const edited = "-- flotilla: edited\nINSERT INTO notes (text) VALUES ('y')";
  await deploy('b', '2_note', edited);
  const refusal = await deploy('c', '3_note', edited).catch((error: Error) => error);
  const [mark] = /-- flotilla: edited from \w+/.exec((refusal as Error).message)!;
  expect(await (await deploy('d', '3_note', `${mark}\n${edited}`)).of('a', PATIENT).texts()).toEqual(['x']);
});

test('the option release tells members apart, and stopping the last new member refuses no call', async () => {
  const wrapped = (db: Database, ...args: [unknown]) => NOTES.commands.add(db, ...args);
  const commands = { ...NOTES.commands, add: wrapped };
  const { members, start, reports } = await tenantCluster(3, { commands, release: 'v1' });
  await members[1]!.of('first', PATIENT).fill(1);
  const renewed = await start(0, { release: 'v2', migrations: [FIRST, PHONE] });
  await renewed.ready();
  const releases = (await reports()).map(({ release }) => release!);
  expect(releases.map(({ name }) => name!).sort()).toEqual(['v1', 'v1', 'v2']);
  expect(new Set(releases.map(({ id }) => id)).size).toBe(2);
  const tenants = (await members[1]!.client()).machine<typeof NOTES>();
  await renewed.stop();
  expect(await Promise.all(KEYS.map((key) => tenants.of(key, PATIENT).add('a')))).toEqual(KEYS.map(() => 1));
});

test('where no replica has the release, a deploy with a new column refuses no call that was made before', async () => {
  const commands = { ...NOTES.commands, add: (db: Database, ...args: [unknown]) => NOTES.commands.add(db, ...args) };
  const { members, start } = await tenantCluster(2, { commands, release: 'v1', replicationFactor: 1 });
  const { node } = members[0]!;
  await until(
    'each member has a group',
    () => new Set([...node.routing().groups].flatMap(([id, { voters }]) => (id === 0 ? [] : voters))).size === 2,
    PATIENT,
  );
  await add(members[0]!, 'first', ['a']);
  const renewed = await start(1, { migrations: [FIRST, PHONE] });
  await renewed.ready();
  expect(await Promise.all(KEYS.map((key) => add(renewed, key, ['a'])))).toEqual(KEYS.map(() => 1));
});
