import { constants } from 'node:fs';
import { codeOf } from './node-error.js';
import { openFile } from './open-file.js';
import { retried } from './retry.js';

/** Errors of file systems that can sync files but not folders. */
const NO_FOLDER_SYNC: ReadonlySet<string> = new Set(['EBADF', 'EINVAL']);

/**
 * Makes the names in a folder durable. Windows and some file systems offer no call for this; there, it depends on the
 * journal of the file system.
 */
export async function syncFolder(folder: string): Promise<void> {
  if (process.platform === 'win32') return;
  const handle = await retried('open', () => openFile(folder, constants.O_RDONLY));
  try {
    await handle.sync();
  } catch (error) {
    if (!NO_FOLDER_SYNC.has(codeOf(error) ?? '')) throw error;
  } finally {
    await handle.close();
  }
}
