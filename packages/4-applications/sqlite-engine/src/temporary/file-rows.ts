import { writeFileSync } from 'node:fs';
import { openNative } from '../connection/node-sqlite.js';
import { createFolder } from './temporary-folder.js';

export function rowsOf<Row>(bytes: Uint8Array, sql: string): Row[] {
  using folder = createFolder();
  const path = `${folder.path}/copy.sqlite`;
  writeFileSync(path, bytes);
  const database = openNative(path);
  try {
    return database.prepare(sql).all() as Row[];
  } finally {
    database.close();
  }
}
