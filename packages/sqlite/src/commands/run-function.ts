import type { OpenDatabase } from '../connection/open-database.js';
import type { Database } from '../sqlite-api.js';
import { databaseOf } from './database-handle.js';
import { FunctionRun } from './function-run.js';
import { checkSynchronous } from './synchronous.js';
import type { WriteRecorder } from './write-recorder.js';

/** Runs a function of the program on the database. Without a recorder it is a query, and may not write. */
export function runFunction<T>(database: OpenDatabase, call: (db: Database) => T, recorder?: WriteRecorder): T {
  const run = new FunctionRun(database, recorder);
  try {
    const result = checkSynchronous(call(databaseOf(run)), 'a command or a query');
    run.finish();
    return result;
  } finally {
    run.end();
  }
}
