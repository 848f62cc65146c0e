import { createHash } from 'node:crypto';
import { createReadStream, statSync } from 'node:fs';
import { invalidConfig } from '@flotilla/errors/internal';
import { checkText, CREATE_HISTORY, type NativeDatabase, openNative, tokensOf } from '@flotilla/sqlite-engine/internal';
import { writeDurably } from './durable-files.js';
import { checkFile } from './file-worker.js';

const OWN_TABLES = `DROP TABLE IF EXISTS flotilla_state;
  CREATE TABLE flotilla_state (origin TEXT NOT NULL, version INTEGER NOT NULL, record BLOB);
  ${CREATE_HISTORY}`;

/**
 * Writes the database with which a replica begins: an empty one, or a copy of `startFrom`.
 *
 * @throws {FlotillaError} InvalidConfig if that file cannot be used
 */
export async function writeFirstDatabase(path: string, startFrom: string | undefined): Promise<void> {
  if (startFrom === undefined) return prepareFile(path, '');
  try {
    const origin = await copyWithHash(startFrom, path);
    await checkFile(path, startFrom);
    prepareFile(path, origin);
  } catch (cause) {
    throw invalidConfig('startFrom', `cannot start from ${startFrom}: ${(cause as Error).message}`, { cause });
  }
}

async function copyWithHash(from: string, to: string): Promise<string> {
  const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  if (sizeOf(from) === 0) throw new Error('the file is missing or empty');
  if (sizeOf(`${from}-wal`) + sizeOf(`${from}-journal`) > 0)
    throw new Error('a journal beside it has further changes. Make a copy with ".backup" of sqlite3, and use that');
  const hash = createHash('sha256');
  async function* hashed(): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const chunk of createReadStream(from) as AsyncIterable<Uint8Array>) {
      hash.update(chunk);
      yield chunk;
    }
  }
  await writeDurably(to, hashed());
  return hash.digest('hex');
}

function prepareFile(path: string, origin: string): void {
  const database = openNative(path);
  try {
    const schema = database.prepare(
      "SELECT sql FROM sqlite_schema WHERE sql NOT NULL AND name != 'flotilla_state' AND name NOT GLOB 'sqlite_*'",
    );
    for (const { sql } of schema.all() as { readonly sql: string }[]) checkText(sql, tokensOf(sql));
    database.exec('PRAGMA journal_mode = DELETE');
    addOwnTables(database, origin);
  } finally {
    database.close();
  }
}

/** @param origin See `Entry` */
export function addOwnTables(database: NativeDatabase, origin: string): void {
  database.exec(`BEGIN; ${OWN_TABLES}`);
  // Only Deno's SQLite reads these statistics, so it would visit rows in another order than Node's.
  database.exec('DROP TABLE IF EXISTS sqlite_stat4');
  database.prepare('INSERT INTO flotilla_state VALUES (?, 0, NULL)').run(origin);
  database.exec('COMMIT');
}
