// The storage of a node: log and catalog in one SQLite database, and snapshots as files beside it.
import { nodeFiles, type NodeStorage } from 'flotilla';
import { assembleStorage, FileSnapshotStore } from 'flotilla/parts';
import { sqliteCatalog } from './sqlite-catalog.ts';
import { openDatabase } from './sqlite-database.ts';
import { sqliteLog } from './sqlite-log.ts';

export async function sqliteStorage(folder: string): Promise<NodeStorage> {
  const files = nodeFiles(folder);
  await files.makeFolder('.');
  // The database comes first, because its lock also protects the snapshots.
  const db = openDatabase(`${folder}/node.sqlite`);
  try {
    return assembleStorage({
      durability: 'power',
      log: () => sqliteLog(db),
      catalog: sqliteCatalog(db),
      snapshots: await FileSnapshotStore.open({ files, folder: 'snapshots' }),
      release: () => db.close(),
    });
  } catch (error) {
    db.close();
    throw error;
  }
}
