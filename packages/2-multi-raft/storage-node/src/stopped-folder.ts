import { takeReaderLock } from './kernel-lock.js';
import { hasLivingOwner, lockedError } from './owner-file.js';

/**
 * Keeps servers from starting on a folder while it is read. It writes nothing, so the folder may be read-only.
 *
 * @throws StorageLocked if a server runs on it
 */
export async function holdStoppedFolder(folder: string): Promise<Disposable> {
  if (await hasLivingOwner(folder)) throw await lockedError(folder);
  const lock = takeReaderLock(folder);
  if (lock === 'busy') throw await lockedError(folder);
  return { [Symbol.dispose]: () => lock?.release() };
}
