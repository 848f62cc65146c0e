import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { damaged, isDamage } from '@flotilla/sqlite-engine/internal';
import { damageAmong, mismatchAmong, type QuickCheck } from './check-findings.js';

interface Answer {
  readonly result?: unknown;
  readonly message?: string;
  readonly errcode?: number;
}

/** What a check has found. See `damageAmong` and `mismatchAmong`. */
export interface Findings {
  readonly damage: string | undefined;
  readonly mismatch: string | undefined;
}

/**
 * It is text, so that it survives bundlers. A copy reads within one transaction, and so shows one commit. A check needs
 * no true values of generated columns, so the functions that this connection lacks return NULL. If one of them cannot
 * be computed, or a collation is missing, it checks the tables one by one. Node 22 would collect a statement while its
 * rows are read, unless it is used afterwards. Unless all is well, it opens each virtual table, and lists the words of
 * each index of FTS5, which reads none of its content. FTS4 has such a list too, but that fails for healthy tables in
 * SQLite 3.53.
 */
const SOURCE = `
const { parentPort } = process.getBuiltinModule('node:worker_threads');
const { backup, DatabaseSync } = process.getBuiltinModule('node:sqlite');
async function withDatabase(path, readOnly, job) {
  const database = new DatabaseSync(path, { readOnly });
  try {
    database.exec('PRAGMA busy_timeout = 5000');
    return await job(database);
  } finally {
    database.close();
  }
}
const jobs = {
  merge: (path) => withDatabase(path, false, (database) => {
    const { busy, log, checkpointed } = database.prepare('PRAGMA wal_checkpoint(PASSIVE)').get();
    return busy === 0 && log === checkpointed;
  }),
  check: (path) => withDatabase(path, true, (database) => {
    const findings = [];
    const stubs = new Set();
    const check = (what) => {
      try {
        const statement = database.prepare('PRAGMA quick_check(' + what + ')');
        const before = findings.length;
        for (const row of statement.iterate()) findings.push(row.quick_check);
        // On Deno, only this call throws the error that has ended the rows.
        if (findings[before] !== 'ok') statement.all();
        return statement !== undefined;
      } catch (error) {
        if (![1, 18].includes(error.errcode & 0xff) && error.errcode !== 267) throw error;
        const [, name] = /(?:unknown|no such) function: (\\w+)/.exec(error.message) ?? [];
        if (name === undefined || stubs.has(name)) return false;
        stubs.add(name);
        database.function(name, { deterministic: true, varargs: true }, () => null);
        return check(what);
      }
    };
    database.exec('PRAGMA ignore_check_constraints = ON');
    const tables = database.prepare("SELECT name, quote(name) AS text, sql FROM sqlite_schema WHERE type = 'table'").all();
    const isComplete = check(10000);
    if (!isComplete) for (const { text } of tables) check(text);
    const errorOf = (...statements) => {
      try {
        // On Deno, the errors of exec have no code.
        for (const sql of statements) database.prepare(sql).all();
      } catch (error) {
        if ((error.errcode & 0xff) !== 1 && error.errcode !== 267) throw error;
        return { errcode: error.errcode, message: error.message };
      }
    };
    const errors = [];
    for (const { name, text, sql } of isComplete && findings.join() === 'ok' ? [] : tables) {
      if (!/^CREATE VIRTUAL TABLE/i.test(sql)) continue;
      const words = ['DROP TABLE IF EXISTS temp.flotilla_words', 'CREATE VIRTUAL TABLE temp.flotilla_words USING fts5vocab(main, ' + text + ', row)'];
      const error =
        errorOf('SELECT 1 FROM main."' + name.replaceAll('"', '""') + '" LIMIT 1') ??
        (/\\bUSING\\W+fts5\\b/i.test(sql) ? errorOf(...words, 'SELECT count(*) FROM temp.flotilla_words') : undefined);
      if (error !== undefined) errors.push({ table: name, ...error });
    }
    return { findings, tables, errors };
  }),
  async copy(path, to) {
    await withDatabase(path, true, (database) => {
      database.exec('BEGIN; SELECT count(*) FROM flotilla_state');
      return backup(database, to, { rate: 4096 });
    });
    await withDatabase(to, false, (copy) => copy.exec('PRAGMA journal_mode = DELETE; DROP TABLE flotilla_state'));
  },
};
parentPort.on('message', ([job, ...paths]) =>
  jobs[job](...paths).then((result) => parentPort.postMessage({ result }), ({ message, errcode }) => parentPort.postMessage({ message, errcode })),
);`;

/** A thread for the calls of SQLite that would block the event loop for long. It takes one job at a time. */
export class FileWorker implements AsyncDisposable {
  #worker: Worker | undefined;

  /** Moves the commits in the WAL into the database file. Resolves to false if a reader has held some of them back. */
  async merge(path: string): Promise<boolean> {
    return (await this.#run('merge', path)) === true;
  }

  /** Reads all pages of the last commit. */
  async check(path: string): Promise<Findings> {
    try {
      const check = (await this.#run('check', path)) as QuickCheck;
      return { damage: damageAmong(check), mismatch: mismatchAmong(check) };
    } catch (error) {
      if (!isDamage(error)) throw error;
      return { damage: (error as Error).message, mismatch: undefined };
    }
  }

  /** Copies the last commit to a file that stands alone, without what belongs to this replica. */
  async copy(path: string, to: string): Promise<void> {
    await this.#run('copy', path, to);
  }

  async #run(...job: string[]): Promise<unknown> {
    // The flags of the program, such as its loaders, are not meant for this thread.
    this.#worker ??= new Worker(SOURCE, { eval: true, execArgv: [] });
    this.#worker.postMessage(job, []);
    const [{ result, message, errcode }] = (await once(this.#worker, 'message')) as [Answer];
    if (message !== undefined) throw Object.assign(new Error(message), { errcode });
    return result;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#worker?.terminate();
  }
}

/** Checks a database before it is trusted. @param name For the message @throws {FlotillaError} StorageCorrupt */
export async function checkFile(path: string, name: string = path): Promise<void> {
  await using worker = new FileWorker();
  const { damage } = await worker.check(path);
  if (damage !== undefined) throw damaged(name, damage);
}
