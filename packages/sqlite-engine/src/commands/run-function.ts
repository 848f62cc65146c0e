import type { Database } from '../database-api.js';
import { databaseOf } from './database-handle.js';
import { type CommandWrites, FunctionRun, type RunTarget } from './function-run.js';
import { checkSynchronous } from './synchronous.js';

/** Runs a function of the program on the database. Without `writes` it is a query, and may not write. */
export function runFunction<T>(database: RunTarget, call: (db: Database) => T, writes?: CommandWrites): T {
  const run = new FunctionRun(database, writes);
  try {
    const result = checkSynchronous(call(databaseOf(run)), 'a command or a query');
    run.finish();
    return result;
  } finally {
    run.end();
  }
}
