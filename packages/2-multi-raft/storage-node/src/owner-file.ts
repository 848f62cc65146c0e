import { link, rename, unlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { FlotillaError } from '@flotilla/errors';
import { codeOf } from './node-error.js';
import { inodeOf, isAlive, type Owner, parseOwner, readIfThere, thisOwner } from './owner.js';
import { answerProbes, probeOwner } from './owner-probe.js';

const OWNER_FILE = 'lock.owner';
const ATTEMPTS_MAX = 100;
/**
 * How long to wait for the answer of an owner whose process is not visible. Shorter if the kernel lock already says
 * that the owner is gone.
 */
const ANSWER_MS = { withKernelLock: 1_000, alone: 3_000 } as const;

/** The errors of `link` on file systems without hard links, such as exFAT and some network shares. */
const NO_LINKS: ReadonlySet<string> = new Set(['EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'EMLINK']);

const ownIds = new Set<string>();
let asideCount = 0;

/**
 * Makes this process the owner of a folder by creating the file `lock.owner`. The file is created atomically. A file
 * whose owner is gone is removed by a rename, which only one of several processes can do.
 *
 * @returns a function that releases the folder
 * @throws StorageLocked
 */
export async function ownFolder(folder: string, hasKernelLock: boolean): Promise<() => Promise<void>> {
  const path = join(folder, OWNER_FILE);
  const owner = await thisOwner(folder);
  const text = JSON.stringify(owner);
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const held = await readIfThere(path);
    if (held !== undefined) {
      if (await isHeld(folder, parseOwner(held), hasKernelLock)) throw await lockedError(folder);
      await removeIfUnchanged(path, held);
    }
    if (!(await createAtomically(path, text))) continue;
    const id = owner.id ?? '';
    ownIds.add(id);
    const stopAnswering = answerProbes(folder);
    return async () => {
      stopAnswering();
      ownIds.delete(id);
      if ((await readIfThere(path)) === text) await unlink(path);
    };
  }
  throw await lockedError(folder);
}

/** The error for a folder that another owner holds. */
export async function lockedError(folder: string): Promise<FlotillaError<'StorageLocked'>> {
  const owner = parseOwner((await readIfThere(join(folder, OWNER_FILE))) ?? '');
  return new FlotillaError('StorageLocked', {
    message:
      `the data folder ${folder} is in use by ${await nameOf(folder, owner)}. ` +
      'Stop that process first, or use another folder',
    details: { path: folder },
  });
}

/** Whether the folder's owner is known to run. It sends no probe, which would write to the folder. */
export async function hasLivingOwner(folder: string): Promise<boolean> {
  const owner = parseOwner((await readIfThere(join(folder, OWNER_FILE))) ?? '');
  return owner !== undefined && !(await isCopied(folder, owner)) && (await isAlive(owner)) === true;
}

async function nameOf(folder: string, owner: Owner | undefined): Promise<string> {
  // The file may be older than the current owner, since a full disk has no space for a new one.
  if (owner === undefined || (await isCopied(folder, owner))) return 'another process';
  if (owner.id !== undefined && ownIds.has(owner.id)) return 'this process';
  const alive = await isAlive(owner);
  if (alive === false) return 'another process';
  if (alive === true || owner.host === undefined) return `process ${owner.pid}`;
  return `process ${owner.pid} of the computer or container ${owner.host}`;
}

/** Whether the owner named in the file still uses the folder. */
async function isHeld(folder: string, owner: Owner | undefined, hasKernelLock: boolean): Promise<boolean> {
  if (owner === undefined || (await isCopied(folder, owner))) return false;
  if (owner.id !== undefined && ownIds.has(owner.id)) return true;
  const alive = await isAlive(owner);
  if (alive === false) return false;
  // Version 0.1.0 does not answer.
  if (owner.id === undefined) return alive ?? !hasKernelLock;
  // A thread of this process may have ended without releasing the folder.
  if (alive === true && owner.pid !== process.pid) return true;
  return probeOwner(folder, hasKernelLock ? ANSWER_MS.withKernelLock : ANSWER_MS.alone);
}

async function isCopied(folder: string, owner: Owner): Promise<boolean> {
  return owner.folder !== undefined && owner.folder !== (await inodeOf(folder));
}

/** Creates the file atomically with its content; false if it exists. */
async function createAtomically(path: string, text: string): Promise<boolean> {
  const aside = asideOf(path);
  try {
    await writeFile(aside, text);
    await link(aside, path).catch(async (error: unknown) => {
      if (!NO_LINKS.has(codeOf(error) ?? '')) throw error;
      await writeFile(path, text, { flag: 'wx' });
    });
    return true;
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return false;
    throw error;
  } finally {
    await unlink(aside).catch(() => undefined);
  }
}

/**
 * Removes the file if it is still the one that was checked. If another process has replaced it meanwhile, the new one
 * is restored.
 */
async function removeIfUnchanged(path: string, expected: string): Promise<void> {
  const aside = asideOf(path);
  try {
    await rename(path, aside);
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return;
    throw error;
  }
  const taken = await readIfThere(aside);
  await unlink(aside);
  if (taken !== undefined && taken !== expected) await createAtomically(path, taken);
}

function asideOf(path: string): string {
  return `${path}.${process.pid}-${++asideCount}`;
}
