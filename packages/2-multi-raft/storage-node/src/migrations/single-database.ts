// Recognizes a data folder of the single SQLite database of releases 0.6 to 0.11. Only `flotilla convert` reads it.
import { type FileHandle, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { codeOf, storageError } from '../node-error.js';
import { openFile } from '../open-file.js';

/** Where such a folder has its database, and empty files whose names are notes about it. */
export const SINGLE_DATABASE = { folder: 'machines/group-1', file: 'data.sqlite' } as const;

/** The type, the name and the table of its own table, as they follow each other in a row of `sqlite_schema`. */
const OWN_TABLE = 'tableflotilla_stateflotilla_state';
/** Releases 0.8 to 0.11 write this note, which also marks a folder whose database is lost. */
const NOTE = /^former-sqlite-\d+$/;
const HEADER_BYTES = 100;
const INTERIOR_PAGE = 5;

/** Tells the owner of a single database what to do with the folders of its members. */
export const CONVERSION_ADVICE: string =
  'Stop all its members, run "flotilla convert FOLDER... --to FILE" with their folders, ' +
  'and give that file to copyFrom of a tenant in a new cluster';

/** Changes nothing. A state machine over bytes may have a database of the same name. @throws StorageFailed */
export async function hasSingleDatabase(dataFolder: string): Promise<boolean> {
  const folder = join(dataFolder, SINGLE_DATABASE.folder);
  try {
    if ((await readdir(folder)).some((name) => NOTE.test(name))) return true;
    await using file = await openFile(join(folder, SINGLE_DATABASE.file), 'r');
    return await hasOwnTable(file);
  } catch (error) {
    if (['ENOENT', 'ENOTDIR', 'EISDIR'].includes(codeOf(error) ?? '')) return false;
    throw storageError('read', folder, error);
  }
}

/** Walks the pages of `sqlite_schema` (sqlite.org/fileformat.html). SQLite itself would write beside the file. */
async function hasOwnTable(file: FileHandle): Promise<boolean> {
  const read = async (position: number, length: number): Promise<Buffer> =>
    (await file.read(Buffer.alloc(length), 0, length, position)).buffer;
  const header = await read(0, HEADER_BYTES);
  const pageBytes = header.readUInt16BE(16) === 1 ? 65_536 : header.readUInt16BE(16);
  if (header.toString('latin1', 0, 15) !== 'SQLite format 3' || pageBytes < 512) return false;
  // A set visits each page once, also if damage has made a cycle.
  const pages = new Set([1]);
  for (const number of pages) {
    const page = await read((number - 1) * pageBytes, pageBytes);
    if (page.includes(OWN_TABLE)) return true;
    for (const child of childrenOf(page, number === 1 ? HEADER_BYTES : 0)) if (child > 0) pages.add(child);
  }
  return false;
}

function childrenOf(page: Buffer, start: number): number[] {
  if (page[start] !== INTERIOR_PAGE) return [];
  const pointers = Array.from({ length: page.readUInt16BE(start + 3) }, (_, at) => start + 12 + 2 * at);
  const cells = pointers.filter((at) => at + 2 <= page.length).map((at) => page.readUInt16BE(at));
  return [...cells, start + 8].filter((at) => at + 4 <= page.length).map((at) => page.readUInt32BE(at));
}
