// Writes single-databases.tar.gz with an earlier release. Arguments: its built sqlite.js, and the archive to write.
import { execFileSync, fork } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import process from 'node:process';
import * as fc from 'fast-check';
import { randomCommands } from '../random-sql.ts';

const PATIENT = { timeoutMs: 60_000 };
const addressOf = (id) => `ws://127.0.0.1:${7_680 + id}`;
const membersOf = (ids) => Object.fromEntries(ids.map((id) => [id, addressOf(id)]));

const MIGRATIONS = [
  fs.readFileSync(new URL('dump.sql', import.meta.url), 'utf8'),
  `CREATE TABLE p (id PRIMARY KEY); CREATE TABLE c (p REFERENCES p ON DELETE CASCADE, chance DEFAULT (random()));
   INSERT INTO p VALUES ('a'); INSERT INTO c (p) VALUES ('a'); CREATE TEMP TABLE left_over (a)`,
  `PRAGMA foreign_keys = OFF; CREATE TABLE new_p (id TEXT PRIMARY KEY); INSERT INTO new_p SELECT * FROM p;
   DROP TABLE p; ALTER TABLE new_p RENAME TO p`,
];
/** These change more rows than a digest takes directly, and some fail half way. */
const LARGE = [
  'CREATE TABLE large (id INTEGER PRIMARY KEY, price REAL UNIQUE, name TEXT)',
  `WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < 20000)
   INSERT INTO large SELECT i, i, 'é' || i FROM n`,
  "UPDATE large SET name = changes() || ' ' || last_insert_rowid()",
  'UPDATE large SET price = iif(id < 19000, -price, -1) WHERE id > 0 AND +id',
  'UPDATE OR FAIL large SET price = iif(id < 19000, -price, -1)',
  'CREATE TABLE sums AS SELECT name, sum(price), current_timestamp, randomblob(4) FROM large GROUP BY name',
  'DELETE FROM large WHERE id > 3',
];

async function runMember(library, { diesInRestore, takesNoCheckpoints, ...options }) {
  process.on('disconnect', () => process.exit());
  const { renameSync, statSync } = fs;
  // A member takes a checkpoint when it sees its WAL grow.
  fs.statSync = (path, ...rest) => (takesNoCheckpoints && String(path).endsWith('-wal') ? undefined : statSync(path, ...rest));
  fs.renameSync = (from, to) =>
    diesInRestore && from.endsWith('temporary-new') ? process.kill(process.pid, 'SIGKILL') : renameSync(from, to);
  syncBuiltinESMExports();
  const attempt = (db, sql) => {
    try {
      db.prepare(sql, { readBigInts: true }).all();
    } catch {
      // The log has the writes that fail too.
    }
  };
  const commands = { run: (db, statements) => statements.forEach((sql) => attempt(db, sql)) };
  const member = await (await import(library)).replicateSqlite({ ...options, commands });
  const actions = {
    run: (statements) => member.with(PATIENT).commands.run(statements),
    copy: (path) => member.copyTo(path),
    add: (id) => member.node.addMember(id, addressOf(id), PATIENT),
    remove: (id) => member.node.removeMember(id, PATIENT),
  };
  process.on('message', ([action, argument]) =>
    actions[action](argument).then(
      () => process.send('done'),
      // A command may violate a deferred foreign key.
      (error) => (error.errcode === 787 ? process.send('done') : Promise.reject(error)),
    ),
  );
  process.send('started');
}

async function writeArchive(library, archive) {
  const cwd = fs.mkdtempSync(join(tmpdir(), 'single-databases-'));
  const launch = (options) => fork(import.meta.filename, [library, JSON.stringify(options)], { cwd, execArgv: [] });
  const start = async (options) => {
    const child = launch(options);
    await once(child, 'message');
    return {
      ask: (...message) => (child.send(message), once(child, 'message')),
      kill: () => (child.kill('SIGKILL'), once(child, 'exit')),
    };
  };

  // One member, whose log is whole. Its WAL ends early, as after a power cut.
  const alone = await start({ id: 1, members: membersOf([1]), folder: 'running', migrations: MIGRATIONS, takesNoCheckpoints: true });
  const keep = (part) => fs.cpSync(join(cwd, 'running', part), join(cwd, 'whole', part), { recursive: true });
  const [commands] = await fc.sample(randomCommands(150), { numRuns: 1, seed: 1 });
  for (const [at, statements] of [...commands, LARGE].entries()) {
    if (at === 10) keep('.');
    await alone.ask('run', statements);
  }
  keep('log-0');
  await alone.ask('copy', 'whole.sqlite');
  await alone.kill();
  fs.rmSync(join(cwd, 'running'), { recursive: true });
  new DatabaseSync(join(cwd, 'whole.sqlite')).exec('VACUUM');

  // The voters change from 1, 2 and 3 to 3, 4 and 5. Each step adds 20 rows.
  const optionsOf = (id) => ({
    id,
    members: membersOf([1, 2, 3, 4, 5].slice(0, Math.max(id, 3))),
    join: id > 3,
    folder: `changed/${id}`,
    migrations: ['CREATE TABLE t (a)'],
    snapshotting: { policy: { entriesMax: 8, keepEntries: 4 } },
  });
  const members = [undefined, ...(await Promise.all([1, 2, 3].map((id) => start(optionsOf(id)))))];
  const addRows = async () => {
    for (let row = 0; row < 20; row++) await members[3].ask('run', ['INSERT INTO t VALUES (random())']);
  };
  await addRows();
  for (const id of [4, 5]) [members[id]] = await Promise.all([start(optionsOf(id)), members[3].ask('add', id)]);
  for (const id of [1, 2]) await members[3].ask('remove', id).then(members[id].kill);
  await addRows();
  await members[5].kill();
  await addRows();
  // Member 5 dies when it has received a snapshot, and before that has replaced its file.
  await once(launch({ ...optionsOf(5), diesInRestore: true }), 'exit');
  await addRows();
  await Promise.all([3, 4].map((id) => members[id].kill()));

  execFileSync('tar', ['-czf', archive, '--owner=0', '--group=0', '--numeric-owner', '-C', cwd, '.']);
  fs.rmSync(cwd, { recursive: true });
}

const [library, argument] = process.argv.slice(2);
await (process.send === undefined
  ? writeArchive(resolve(library), resolve(argument))
  : runMember(library, JSON.parse(argument)));
