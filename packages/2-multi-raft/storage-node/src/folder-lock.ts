import type { FolderLock } from '@flotilla/storage';
import { takeKernelLock } from './kernel-lock.js';
import { codeOf } from './node-error.js';
import { lockedError, ownFolder } from './owner-file.js';

/**
 * Locks a folder for this process in two ways, each of which covers gaps of the other:
 *
 * - The kernel's lock refuses immediately, also between containers, and ends with its owner. It is missing without
 *   SQLite. It is lost if any code of the owner's process closes the file `lock`, for example by copying the folder
 *   (SQLite, "How To Corrupt", 2.2).
 * - The file `lock.owner` names the owner, which confirms on request that it is alive.
 *
 * @throws StorageLocked, with the folder and, if known, its owner
 */
export async function lockFolder(folder: string): Promise<FolderLock> {
  const kernelLock = takeKernelLock(folder);
  if (kernelLock === 'busy') throw await lockedError(folder);
  let disown: (() => Promise<void>) | undefined;
  try {
    disown = await ownFolder(folder, kernelLock !== undefined);
  } catch (error) {
    // A full disk has no space for the file. The server must start anyway, so that data can be deleted.
    if (kernelLock === undefined || !isDiskFull(error)) {
      kernelLock?.release();
      throw error;
    }
  }
  let released: Promise<void> | undefined;
  const release = async (): Promise<void> => {
    try {
      await disown?.();
    } finally {
      kernelLock?.release();
    }
  };
  const releaseOnce = (): Promise<void> => (released ??= release());
  return { release: releaseOnce, [Symbol.asyncDispose]: releaseOnce };
}

function isDiskFull(error: unknown): boolean {
  const code = codeOf(error);
  return code === 'ENOSPC' || code === 'EDQUOT';
}
