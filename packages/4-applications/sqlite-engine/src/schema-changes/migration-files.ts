import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { badArgument, check, invalidConfig, PATH, TEXT } from '@flotilla/errors/internal';
import { readTextFile } from '@flotilla/storage-node/internal';
import type { SqliteDefinition } from '../database-api.js';
import { type FileRole, roleOf } from './undo-files.js';
import { upPartOf } from './up-part.js';

/** One script that changes the schema. */
export interface Migration extends FileRole {
  /** For messages: its place in the option, or its file. */
  readonly label: string;
  /** All of the script, and the part of it that runs. */
  readonly text: string;
  readonly sql: string;
  /** The name of its file or folder, if it has one. */
  readonly name?: string;
  /** When Drizzle Kit has generated it, in ms since 1970. */
  readonly generatedAtMs?: number;
}

/** Expands or refuses a path that the option `name` has. */
export type PathParser = (path: string, name: string) => string;

/** @throws {FlotillaError} InvalidArgument; InvalidConfig if the folder cannot be read, or has no migrations */
export async function readMigrations(
  given: SqliteDefinition['migrations'],
  parsePath: PathParser = (path) => path,
): Promise<readonly Migration[]> {
  if (Array.isArray(given)) {
    return given.map((sql: string, at) => {
      check(`migrations[${at}]`, sql, TEXT);
      return migrationOf(`migrations[${at}]`, sql);
    });
  }
  if (typeof given !== 'string' && !(given instanceof URL))
    throw badArgument('migrations', 'be a list of SQL scripts, or the path of a folder', given);
  if (typeof given === 'string') check('migrations', given, PATH);
  const folder = typeof given === 'string' ? parsePath(given, 'migrations') : given;
  try {
    return await readFolder(typeof folder === 'string' ? folder : fileURLToPath(folder));
  } catch (cause) {
    throw invalidConfig('migrations', `cannot use the folder ${String(folder)}: ${(cause as Error).message}`, {
      cause,
    });
  }
}

export function migrationOf(label: string, text: string): Migration {
  return { label, text, role: 'migration', ...upPartOf(text) };
}

async function readFolder(folder: string): Promise<Migration[]> {
  const read = async (name: string, file: string): Promise<Migration> => {
    const label = join(folder, file);
    return { ...migrationOf(label, await readTextFile(label)), name };
  };
  const migrations: Migration[] = [];
  const journal = join(folder, 'meta', '_journal.json');
  if (existsSync(journal)) {
    const { entries } = JSON.parse(await readTextFile(journal)) as { entries?: { tag: string; when: number }[] };
    if (!Array.isArray(entries)) throw new Error(`${journal} has no list of entries`);
    for (const { tag, when } of entries) migrations.push({ ...(await read(tag, `${tag}.sql`)), generatedAtMs: when });
    return migrations;
  }
  const names = (await readdir(folder)).filter((name) => !name.startsWith('.'));
  const scripts = names.filter((name) => /\.sql$/i.test(name));
  for (const name of names.sort(byNumbers)) {
    if (existsSync(join(folder, name, 'migration.sql'))) {
      migrations.push(await read(name, join(name, 'migration.sql')));
    } else if (scripts.includes(name)) {
      const { role, doubt } = roleOf(name, scripts);
      const migration = role === 'ignored' ? migrationOf(join(folder, name), '') : await read(name, name);
      migrations.push({ ...migration, role, doubt: doubt ?? (role === 'migration' ? migration.doubt : undefined) });
    }
  }
  if (migrations.every(({ role }) => role === 'ignored')) throw new Error('it has no file *.sql or */migration.sql');
  return migrations;
}

/** Puts `2_b` before `10_a`, in any locale. */
function byNumbers(one: string, other: string): number {
  const keyOf = (name: string): string => name.replaceAll(/\d+/g, (digits) => digits.padStart(32, '0'));
  return keyOf(one) < keyOf(other) ? -1 : 1;
}
