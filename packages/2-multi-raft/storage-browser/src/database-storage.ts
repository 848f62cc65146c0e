import type { Runtime } from '@flotilla/runtime';
import type { LogEngine, NodeStorage } from '@flotilla/storage';
import { corrupt, failed, openStorageFolder } from '@flotilla/storage/internal/engine';
import { get } from 'idb-keyval';
import type { StrictDatabase } from './database/strict-database.js';
import { ChunkContents } from './files/chunk-contents.js';
import { DatabaseFiles } from './files/database-files.js';

/** The kind of a log that exists. If it is missing later, data was lost. */
type LogKind = 'indexeddb' | 'opfs';

/** Options for `storageIn`. */
interface DatabaseStorageOptions {
  readonly runtime: Pick<Runtime, 'now' | 'randomBytes'>;
  /** The kind of the logs that `openLog` opens. */
  readonly logKind: LogKind;
  readonly openLog: (worker: number) => Promise<LogEngine>;
}

/** The storage of a node in an open database. It closes the database when it is closed, or fails to open. */
export async function storageIn(database: StrictDatabase, options: DatabaseStorageOptions): Promise<NodeStorage> {
  const { runtime, logKind, openLog } = options;
  const log = async (worker: number): Promise<LogEngine> => {
    await beginLog(database, worker, logKind);
    return openLog(worker);
  };
  try {
    const files = await DatabaseFiles.open(database, { tree: 'files', contents: new ChunkContents(database) });
    const storage = await openStorageFolder({ files, runtime, folder: '.', log });
    let closing: Promise<void> | undefined;
    const close = (): Promise<void> => (closing ??= storage.close().finally(() => database.close()));
    return { ...storage, close, [Symbol.asyncDispose]: close };
  } catch (error) {
    await database.close();
    throw error;
  }
}

/** Records next to the catalog which logs exist, so that a missing log is not mistaken for a new one. */
async function beginLog(database: StrictDatabase, worker: number, kind: LogKind): Promise<void> {
  const path = `${database.name}/log-${worker}`;
  const begun = await get<LogKind>(['begun', worker], database.store);
  const head = await get<LogKind>(['head', worker], database.store);
  if (begun !== head) throw corrupt(path, 0, 'the log is missing, but existed before');
  if (begun === kind) return;
  if (begun !== undefined) throw failed('open', path, `the existing log is of kind ${begun}, not ${kind}`);
  await database.write(path, (store) => {
    store.put(kind, ['begun', worker]);
    store.put(kind, ['head', worker]);
  });
}
