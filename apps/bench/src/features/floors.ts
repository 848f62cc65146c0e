// What the rows are compared with. A floor has one copy and no network, unless it is a put or a get.
import { closeSync, copyFileSync, fsyncSync, openSync, writeFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { Subprocess } from '@flotilla/fleet';
import { CALLERS, MIB } from './amounts.js';
import type { Job, Trial } from './feature.js';
import { fillMib, issuesOf, VALUE } from './inputs.js';
import { commands, migrationsOf, queries } from './member/database-code.js';
import { repeat } from './repeat.js';

const KEYS = 300;
const keyOf = (number: number): string => `floor/${number % KEYS}`;

export const PUT: Job = {
  name: 'a put',
  prepare:
    ({ cluster: { client } }) =>
    () =>
      repeat(KEYS, (number) => client.put(keyOf(number), VALUE)),
};

export const PUTS: Job = {
  name: `puts, ${CALLERS} at once`,
  prepare:
    ({ cluster: { client } }) =>
    () =>
      repeat(5_000, (number) => client.put(keyOf(number), VALUE), CALLERS),
};

/** It reads the keys that `PUT` has written. */
export const GET: Job = {
  name: 'a get',
  prepare:
    ({ cluster: { client } }) =>
    () =>
      repeat(500, (number) => client.get(keyOf(number))),
};

export const NODE: Job = {
  name: 'a start of Node',
  prepare: () => () => repeat(3, () => new Subprocess(process.execPath, ['-e', '0']).ended),
};

export const WRITE: Job = {
  name: 'a synced write',
  prepare:
    ({ size, path }) =>
    async () =>
      size * (await repeat(20, () => writeFileSync(path, Buffer.alloc(1_024 * size), { flush: true }))),
};

export const COPY: Job = {
  name: 'a synced copy',
  prepare({ size, path }) {
    writeFileSync(path, Buffer.alloc(size * MIB, 7));
    return () => {
      copyFileSync(path, `${path}-copy`);
      const copy = openSync(`${path}-copy`, 'r+');
      fsyncSync(copy);
      closeSync(copy);
      return size;
    };
  },
};

export const SELECT: Job = {
  name: 'SQLite SELECT',
  prepare(trial) {
    const db = filledDatabase(trial);
    return async () => trial.size * (await repeat(5, () => queries.last(db, trial.size)));
  },
};

export const DELETE: Job = {
  name: 'SQLite DELETE',
  prepare(trial) {
    const db = filledDatabase(trial);
    return () => Number(db.prepare('DELETE FROM issues WHERE id > 0').run().changes);
  },
};

export const INSERT: Job = {
  name: 'SQLite INSERT',
  prepare({ size, path, cleanup }) {
    const [db, issues] = [cleanup.use(newDatabase(path)), issuesOf(size)];
    return async () => size * (await repeat(3, () => transact(db, () => commands.insert(db, issues))));
  },
};

export const INSERT_MIB: Job = {
  name: 'SQLite INSERT',
  prepare({ size, path }) {
    const db = newDatabase(path);
    return () => {
      commands.fill(db, ...fillMib(size));
      // Closing moves the pages from the journal into the file.
      db.close();
      return size;
    };
  },
};

export const OPEN: Job = onClosedDatabase('SQLite open, SELECT', (db) => queries.last(db, 1));

export const ALTER: Job = onClosedDatabase('SQLite open, ALTER', (db, number) =>
  db.exec(`ALTER TABLE t1 ADD COLUMN c${number} TEXT`),
);

export function creation(migrations: number): Job {
  return {
    name: `SQLite, ${migrations} migrations`,
    prepare:
      ({ path }) =>
      () =>
        repeat(20, (number) => newDatabase(`${path}-${number}`, migrations).close()),
  };
}

function onClosedDatabase(name: string, use: (db: DatabaseSync, number: number) => unknown): Job {
  return {
    name,
    prepare({ path }) {
      newDatabase(path, 20).close();
      return () =>
        repeat(40, (number) => {
          using db = new DatabaseSync(path);
          use(db, number);
        });
    },
  };
}

function filledDatabase({ size, path, cleanup }: Trial): DatabaseSync {
  const db = cleanup.use(newDatabase(path));
  commands.fill(db, size, VALUE.length);
  return db;
}

function newDatabase(path: string, migrations = 1): DatabaseSync {
  const db = new DatabaseSync(path);
  db.exec('PRAGMA journal_mode = WAL');
  transact(db, () => migrationsOf(migrations).forEach((text) => db.exec(text)));
  return db;
}

function transact(db: DatabaseSync, work: () => void): void {
  db.exec('BEGIN');
  work();
  db.exec('COMMIT');
}
