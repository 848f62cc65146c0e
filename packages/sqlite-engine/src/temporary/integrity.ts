import { writeFileSync } from 'node:fs';
import { openNative } from '../connection/node-sqlite.js';
import { createFolder } from './temporary-folder.js';

export function integrityOf(bytes: Uint8Array): string {
  using folder = createFolder();
  const path = `${folder.path}/copy.sqlite`;
  writeFileSync(path, bytes);
  const database = openNative(path);
  try {
    return (database.prepare('PRAGMA integrity_check').get() as { integrity_check: string }).integrity_check;
  } finally {
    database.close();
  }
}
