// Turns the folders of stopped members into one database. It reads copies, since opening a log or a database writes.
import { constants, existsSync } from 'node:fs';
import { chmod, copyFile, mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import {
  type DiskMachine,
  missingMajority,
  newestMember,
  readStoppedMember,
  replayMember,
  SessionLayer,
  type StoppedMember,
} from '@flotilla/cluster/internal';
import { aborted, FlotillaError, invalidArgument, isFlotillaError } from '@flotilla/errors/internal';
import { openNodeStorage } from '@flotilla/storage-node';
import { hasSingleDatabase, holdStoppedFolder, SINGLE_DATABASE } from '@flotilla/storage-node/internal';
import { CLEAN_STOP_ADVICE, ReplayedDatabase } from './replayed-database.js';

/** The folders of `openNodeStorage`, without those of machines. None of them has further folders. */
const RAFT_FOLDERS = ['identity', 'catalog', 'log-0', 'snapshots'];
/**
 * An empty file beside the database, with the version at which copies differ. `keep-copy`: an operator has chosen this
 * copy. `disputed`: it is not known which copy counts. `outvoted`: another copy counts.
 */
const NOTE = /^(keep-copy|disputed|outvoted)-(\d+)(?:\.\w+)?$/;

/** Where a database comes from. */
export interface DataSource {
  readonly source: string;
  /** Without a majority, acknowledged commands may be missing. */
  readonly hasMajority: boolean;
}

/**
 * Writes the database of the member with the newest log to `path`, with all entries of that log.
 *
 * @param scratch An empty folder
 */
export async function replayFolders(
  folders: readonly string[],
  path: string,
  scratch: string,
  { withoutMajority = false, signal }: { readonly withoutMajority?: boolean; readonly signal?: AbortSignal },
): Promise<DataSource> {
  await using stack = new AsyncDisposableStack();
  const members: StoppedMember[] = [];
  for (const [at, folder] of folders.entries()) {
    if (!(await hasSingleDatabase(folder)))
      throw invalidArgument('folder', `${folder} is not the data folder of a single database, or its database is lost`);
    stack.use(await holdStoppedFolder(folder));
    await checkUndisputed(folder);
    const copy = join(scratch, `member-${at}`);
    await copyRaftFolders(folder, copy);
    const read = async (): Promise<StoppedMember> =>
      await readStoppedMember(folder, stack.use(await openNodeStorage({ folder: copy })));
    members.push(await namingDamage(folder, read, copy));
    checkNotAborted(signal);
  }
  const newest = newestMember(members);
  const missing = missingMajority(newest, members);
  if (missing !== undefined && !withoutMajority) {
    const advice =
      'Acknowledged commands may be only in the other folders, so give those too. If they are lost, add --without-majority';
    const [message, { details }] = [missing.message.replace(`${missing.code}: `, ''), missing];
    throw new FlotillaError('QuorumLost', { message: `${message}. ${advice}`, details, outcome: 'definite' });
  }
  await namingDamage(newest.name, () => replayCopy(newest, path));
  return { source: newest.name, hasMajority: missing === undefined };
}

async function replayCopy(member: StoppedMember, path: string): Promise<void> {
  const folder = join(member.name, SINGLE_DATABASE.folder);
  const original = join(folder, SINGLE_DATABASE.file);
  for (const suffix of existsSync(original) ? ['', '-wal'] : [])
    if (existsSync(original + suffix)) await copyPrivately(original + suffix, path + suffix);
  const database = new ReplayedDatabase(original, path);
  try {
    await replayMember(member, new SessionLayer(database) as DiskMachine, folder);
    database.checkReplayedValues();
  } finally {
    await database.close();
  }
}

async function checkUndisputed(folder: string): Promise<void> {
  const notes = (await readdir(join(folder, SINGLE_DATABASE.folder))).map((name) => NOTE.exec(name) ?? []);
  const chosen = new Set(notes.filter(([, kind]) => kind === 'keep-copy').map(([, , version]) => version));
  const [, kind, version] = notes.find(([, , each]) => each !== undefined && !chosen.has(each)) ?? [];
  if (kind === undefined) return;
  const reason = `its copy is ${kind}: another member has another result of write ${version}`;
  throw new FlotillaError('StorageCorrupt', {
    message:
      `${folder} cannot be used, because ${reason}. ${CLEAN_STOP_ADVICE}. ` +
      `Or leave this folder out, or choose its copy by creating the empty file ${join(folder, SINGLE_DATABASE.folder, `keep-copy-${version}`)}`,
    details: { path: folder, offset: 0, reason },
  });
}

async function copyRaftFolders(from: string, to: string): Promise<void> {
  for (const part of RAFT_FOLDERS.filter((each) => existsSync(join(from, each)))) {
    await mkdir(join(to, part), { recursive: true });
    for (const name of await readdir(join(from, part)))
      if (!name.startsWith('lock')) await copyPrivately(join(from, part, name), join(to, part, name));
  }
}

/** The copy is writable also if the original is not. Where the file system can share their blocks, it does. */
export async function copyPrivately(from: string, to: string): Promise<void> {
  await copyFile(from, to, constants.COPYFILE_FICLONE);
  await chmod(to, 0o600);
}

/** Says which of the given folders is damaged. @param copy The path under which the errors know that folder */
async function namingDamage<T>(folder: string, work: () => Promise<T>, copy: string = folder): Promise<T> {
  try {
    return await work();
  } catch (cause) {
    if (!isFlotillaError(cause, 'StorageCorrupt')) throw cause;
    throw new FlotillaError('StorageCorrupt', {
      message: `${cause.message.replace(`${cause.code}: `, '').replaceAll(copy, () => folder)}. You can also leave ${folder} out, if the other folders are a majority`,
      details: { ...cause.details, path: folder },
      cause,
    });
  }
}

/** @throws {FlotillaError} Aborted */
export function checkNotAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted === true) throw aborted('the conversion was aborted, and wrote nothing', { outcome: 'definite' });
}
