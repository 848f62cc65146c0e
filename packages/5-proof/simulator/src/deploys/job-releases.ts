// A database whose tenants each have one recurring job, in three releases.
import type { Database, SqliteDefinition } from '@flotilla/sqlite-engine/internal/temporary';
import type { Release } from './releases.js';

/** In virtual ms. */
export const PERIOD_MS = 700;

/** The calls of all releases. */
export interface JobCalls extends SqliteDefinition {
  readonly commands: typeof COMMANDS;
  readonly queries: typeof QUERIES;
}

interface Job {
  readonly timer: string;
  readonly runs: number;
}

const jobIn = (db: Database): Job => db.prepare('SELECT timer, runs FROM job').get() as unknown as Job;

function runAndRepeat(db: Database, ...args: number[]): void {
  const timer = db.schedule(db.now + PERIOD_MS, 'run', ...args);
  db.prepare('UPDATE job SET runs = runs + 1, timer = ?').run(timer);
}

const COMMANDS = {
  /** It may be called again. */
  start: (db: Database): void => {
    if (jobIn(db).runs === 0) runAndRepeat(db);
  },
  run: (db: Database): void => runAndRepeat(db),
  /** Returns whether the timer in the row was the job's. */
  stop: (db: Database): boolean => db.cancel(jobIn(db).timer),
};
const QUERIES = { runs: (db: Database): number => jobIn(db).runs };

function releaseWith(name: string, run: (db: Database, step?: number) => void): Release {
  const migrations = ["CREATE TABLE job (timer TEXT, runs INTEGER); INSERT INTO job VALUES ('', 0)"];
  const code = { migrations, commands: { ...COMMANDS, run }, queries: QUERIES };
  return { name, isBad: false, features: [], migrations: [], code };
}

export const WORKS: Release = releaseWith('works', COMMANDS.run);

export const THROWS: Release = releaseWith('throws', (db) => {
  runAndRepeat(db);
  throw new Error('a bug');
});

export const HAS_NEW_ARGUMENT: Release = releaseWith('has a new argument', (db, step = 0) =>
  runAndRepeat(db, step + 1),
);
