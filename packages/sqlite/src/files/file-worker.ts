import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { damaged, isDamage } from '../connection/node-sqlite.js';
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
 * no true values of generated columns, so the functions that this connection lacks return NULL. If one of them cannot be
 * computed, or a collation is missing, it checks the tables one by one. Node 22 would collect a statement while its rows
 * are read, unless it is used afterwards. Listing the words of a full-text index reads all of it, and none of its content.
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
        for (const row of statement.iterate()) findings.push(row.quick_check);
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
    if (!check(10000)) for (const { text } of tables) check(text);
    const isUnreadable = ({ text, sql }) => {
      const [, version] = /^CREATE VIRTUAL TABLE[^]*?\\bUSING\\W+fts([345])\\b/i.exec(sql) ?? [];
      if (version === undefined) return false;
      const words = version === '5' ? 'fts5vocab(main, ' + text + ', row)' : 'fts4aux(main, ' + text + ')';
      try {
        database.exec('DROP TABLE IF EXISTS temp.flotilla_words; CREATE VIRTUAL TABLE temp.flotilla_words USING ' + words);
        database.exec('SELECT count(*) FROM temp.flotilla_words');
        return false;
      } catch (error) {
        if ((error.errcode & 0xff) !== 1 && error.errcode !== 267) throw error;
        return error.errcode === 267;
      }
    };
    return { findings, tables, unreadable: tables.filter(isUnreadable).map(({ text }) => text) };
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
