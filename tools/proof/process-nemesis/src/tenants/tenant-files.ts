import { globSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { until } from '@flotilla/fleet';
import type { Testbed } from '../processes/testbed.js';

/** Time for the replicas to mend their files, and for the copies of a group that has moved to leave, in ms. */
const EQUAL_MS = 60_000;

/**
 * Checks that a tenant has equal files on all its replicas, which are sound and hold its rows. A copy of a file that
 * fails stays in `folder`.
 */
export async function fileProblems(
  fleet: Testbed,
  key: string,
  names: readonly string[],
  folder: string,
): Promise<string[]> {
  let paths: string[] = [];
  const commonContent = async (): Promise<Buffer | undefined> => {
    const patterns = fleet.up.map(({ disk }) => join(disk.data, `machines/group-*/tenants/*/${key}.sqlite`));
    paths = globSync(patterns);
    const [first, ...others] = await Promise.all(paths.map((path) => readFile(path)));
    return paths.length === fleet.replicas && others.every((other) => first?.equals(other)) ? first : undefined;
  };
  const content = await until(`tenant ${key} has ${fleet.replicas} equal files`, commonContent, {
    timeoutMs: EQUAL_MS,
    retryErrors: true,
    explain: () => paths.join('\n'),
  });
  // SQLite would add files beside those of a running member.
  const copy = join(folder, `${key}.sqlite`);
  await writeFile(copy, content);
  const problems = contentProblems(copy, names);
  if (problems.length === 0) await rm(copy);
  return problems.map((problem) => `the files of tenant ${key}, copied to ${copy}: ${problem}`);
}

function contentProblems(path: string, names: readonly string[]): string[] {
  try {
    using database = new DatabaseSync(path);
    const column = (sql: string): string[] =>
      (database.prepare(sql).all() as object[]).map((row) => String(Object.values(row)[0]));
    const damage = column('PRAGMA integrity_check').filter((line) => line !== 'ok');
    // A command of unknown outcome may have come after the last read.
    const stored = column('SELECT name FROM calls ORDER BY number');
    const hasAll = names.every((name, at) => stored[at] === name);
    return hasAll ? damage : [...damage, 'they lack rows that a query returned'];
  } catch (error) {
    return [String(error)];
  }
}
