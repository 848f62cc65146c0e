// Releases 0.6 to 0.11 could run one SQLite database that replicated its statements. This gets its data out.
import { lstatSync, realpathSync, statSync } from 'node:fs';
import { mkdtemp, rename, rm } from 'node:fs/promises';
import { dirname, join, resolve, sep } from 'node:path';
import { invalidArgument } from '@flotilla/errors/internal';
import { damaged } from '@flotilla/sqlite-engine/internal';
import { codeOf, openFile, SINGLE_DATABASE, storageError, syncFolder } from '@flotilla/storage-node/internal';
import { checkPages } from './check-pages.js';
import { checkNotAborted, copyPrivately, type DataSource, replayFolders } from './member-folders.js';
import { SqlConnection } from './replay/sql-connection.js';
import { hasStateTable } from './replayed-database.js';

/** Options for `convertSingleDatabase`. */
export interface ConversionOptions {
  /** The file to write. It must not exist. */
  readonly to: string;
  /** Accepts the folders of a minority, which may lack acknowledged commands. */
  readonly withoutMajority?: boolean;
  readonly signal?: AbortSignal;
}

/** The result of `convertSingleDatabase`. */
export interface Conversion {
  /** The folder or the file whose data was taken. */
  readonly source: string;
  readonly bytes: number;
  readonly warnings: readonly string[];
}

/**
 * Writes a single database to a SQLite file that a tenant can import, with its history of migrations. The sources stay
 * as they are, and the file appears only when it is complete.
 *
 * @param sources The folders of a majority of its stopped members, or one file that its `copyTo` wrote
 * @throws {FlotillaError} InvalidArgument, QuorumLost, StorageLocked, WrongCluster, StorageCorrupt, StorageFailed,
 * StorageFull, IncompatibleVersion
 */
export async function convertSingleDatabase(
  sources: readonly string[],
  options: ConversionOptions,
): Promise<Conversion> {
  const [paths, to] = [sources.map((source) => resolve(source)), resolve(options.to)];
  let scratch: string | undefined;
  try {
    const file = onlyFileAmong(paths);
    checkTarget(to, paths);
    // A rename needs both names on one disk.
    scratch = await mkdtemp(`${to}.partial-`);
    const partial = join(scratch, SINGLE_DATABASE.file);
    const { source, hasMajority } =
      file === undefined ? await replayFolders(paths, partial, scratch, options) : await takeCopy(file, partial);
    const flaw = finish(source, partial, file === undefined);
    await syncFile(partial);
    checkNotAborted(options.signal);
    checkTarget(to, paths);
    await rename(partial, to);
    await syncFolder(dirname(to));
    const warnings = [
      ...(hasMajority ? [] : ['these folders are not a majority, so the file may lack acknowledged commands']),
      ...(flaw === undefined ? [] : [`mend this flaw with sqlite3 before a tenant imports the file: ${flaw}`]),
    ];
    return { source, bytes: statSync(to).size, warnings };
  } catch (error) {
    const { syscall, path = to } = error as NodeJS.ErrnoException;
    throw syscall !== undefined && codeOf(error) !== undefined ? storageError(syscall, path, error) : error;
  } finally {
    if (scratch !== undefined) await rm(scratch, { recursive: true, force: true });
  }
}

/** Undefined if all are folders. */
function onlyFileAmong(paths: readonly string[]): string | undefined {
  const [file] = paths.filter((path) => {
    const found = statSync(path, { throwIfNoEntry: false });
    if (found === undefined) throw invalidArgument('source', `${path} does not exist`);
    return !found.isDirectory();
  });
  if (file === undefined ? paths.length > 0 : paths.length === 1) return file;
  throw invalidArgument('source', 'give the data folders of the members, or one file that copyTo wrote');
}

function checkTarget(to: string, sources: readonly string[]): void {
  if (lstatSync(to, { throwIfNoEntry: false }) !== undefined) throw invalidArgument('to', `${to} exists already`);
  // SQLite would apply a journal that another database has left under this name.
  const journal = journalOf(to);
  if (journal !== undefined) throw invalidArgument('to', `${journal} is left of another database. Use another name`);
  const parent = realpathSync(dirname(to)) + sep;
  const around = sources.find((source) => parent.startsWith(realpathSync(source) + sep));
  if (around !== undefined) throw invalidArgument('to', `${to} must not be within ${around}, which stays as it is`);
}

function journalOf(path: string): string | undefined {
  return [`${path}-wal`, `${path}-journal`].find((each) => (statSync(each, { throwIfNoEntry: false })?.size ?? 0) > 0);
}

async function takeCopy(file: string, path: string): Promise<DataSource> {
  if (journalOf(file) !== undefined) throw notACopy(file);
  // SQLite would take it for an empty database.
  if (statSync(file).size === 0) throw damaged(file, 'it is empty');
  await copyPrivately(file, path);
  return { source: file, hasMajority: true };
}

/** Drops what belongs to a member, and checks the rest. Returns the flaw that `checkPages` has found. */
function finish(source: string, path: string, isReplayed: boolean): string | undefined {
  const connection = new SqlConnection(source, path);
  try {
    if (isReplayed) connection.ownScript('DROP TABLE flotilla_state');
    else if (hasStateTable(connection)) throw notACopy(source);
    return checkPages(connection);
  } finally {
    connection.close();
  }
}

function notACopy(file: string): Error {
  const reason = `${file} is a live file, and lacks the latest commands. Give the data folders of the members instead`;
  return invalidArgument('source', reason);
}

async function syncFile(path: string): Promise<void> {
  await using file = await openFile(path, 'r+');
  await file.sync();
}
