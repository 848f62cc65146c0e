import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { FlotillaError } from '@flotilla/errors';
import { systemRuntime } from '@flotilla/runtime/system';
import { openNodeStorage } from '@flotilla/storage-node';

/**
 * Opens the existing data folder of a stopped server.
 *
 * @throws InvalidArgument if it is not a data folder; StorageLocked while a server runs on it; StorageCorrupt,
 * StorageFailed
 */
export async function openStoppedStorage(folder: string): ReturnType<typeof openNodeStorage> {
  try {
    await stat(join(folder, 'identity'));
  } catch (cause) {
    const reason = `${folder} is not the data folder of a server: ${(cause as Error).message}`;
    throw new FlotillaError('InvalidArgument', { message: reason, details: { argument: 'dataFolder', reason }, cause });
  }
  return await openNodeStorage({ folder, runtime: systemRuntime });
}
