// A database that a snapshot replaces may have been the better copy after all, so it is kept for the operator.
import { existsSync, mkdirSync, readdirSync, renameSync } from 'node:fs';
import { rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { sum } from '@flotilla/bytes/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { diskSpaceOf } from '@flotilla/storage-node/internal';
import { syncFolder } from './durable-files.js';

const FILES_MAX = 2;
/** The disk keeps this many times their size free, which is the room that the next rebuild needs. */
const FREE_PER_BYTE = 2;
const NAME = /^(\d+)-[\dT-]+Z\.sqlite$/;

/** Moves a database that is closed into the folder `replaced` beside it. */
export function keepAside(path: string): void {
  const folder = folderBeside(path);
  const [newest] = keptIn(folder);
  const time = new Date(systemRuntime.wallClock()).toISOString().replaceAll(':', '-').replace(/\.\d+/, '');
  const kept = join(folder, `${(newest?.number ?? 0) + 1}-${time}.sqlite`);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  // SQLite leaves its WAL if it cannot read the file.
  for (const suffix of ['', '-wal']) if (existsSync(path + suffix)) renameSync(path + suffix, kept + suffix);
  syncFolder(folder);
}

/** Deletes the oldest of the files that were kept beside a database, until the others are within their limits. */
export async function pruneKept(path: string): Promise<void> {
  const folder = folderBeside(path);
  const kept = keptIn(folder);
  const sizes = await Promise.all(kept.map(async ({ files }) => sum(await Promise.all(files.map(sizeOf)))));
  while (kept.length > FILES_MAX || (kept.length > 0 && FREE_PER_BYTE * sum(sizes) > (await freeBytesIn(folder)))) {
    sizes.pop();
    for (const file of kept.pop()?.files ?? []) await rm(file, { force: true });
  }
}

function folderBeside(path: string): string {
  return join(dirname(path), 'replaced');
}

/** The newest first. */
function keptIn(folder: string): { readonly number: number; readonly files: readonly string[] }[] {
  const names = existsSync(folder) ? readdirSync(folder) : [];
  return names
    .filter((name) => NAME.test(name))
    .map((name) => ({
      number: Number.parseInt(name),
      files: names.filter((each) => each.startsWith(name)).map((each) => join(folder, each)),
    }))
    .toSorted((one, other) => other.number - one.number);
}

async function sizeOf(path: string): Promise<number> {
  return (await stat(path)).size;
}

async function freeBytesIn(folder: string): Promise<number> {
  return (await diskSpaceOf(folder))?.freeBytes ?? Infinity;
}
