// Release 0.7 does not register its SQLite. A member takes it to be the one with which it ran that release itself.
import { existsSync } from 'node:fs';
import { openFile } from '@flotilla/storage-node/internal';
import type { Notes } from '../healing/notes.js';
import { thisRuntime } from './sqlite-runtime.js';

/** Where the header has the version that last wrote the file (sqlite.org/fileformat.html, section 1.3). */
const WRITER_VERSION_AT = 96;

/**
 * Call it before the database is opened: closing a descriptor of it would drop SQLite's locks. Resolves to a name as in
 * `SqliteRuntime`; to undefined if this member has never run an earlier release.
 */
export async function formerSqliteOf(path: string, notes: Notes): Promise<string | undefined> {
  const number = notes.numbersOf('former-sqlite')[0] ?? (await writerVersionOf(path));
  notes.add('former-sqlite', number);
  if (number === 0) return undefined;
  const name = `SQLite ${Math.floor(number / 1e6)}.${Math.floor(number / 1e3) % 1e3}.${number % 1e3}`;
  return thisRuntime().name.startsWith(`${name} `) ? thisRuntime().name : name;
}

async function writerVersionOf(path: string): Promise<number> {
  if (!existsSync(path)) return 0;
  await using file = await openFile(path, 'r');
  return (await file.read(Buffer.alloc(4), 0, 4, WRITER_VERSION_AT)).buffer.readUInt32BE();
}
