import { promisifyRequest } from 'idb-keyval';
import { onAbort, type Runtime } from '@flotilla/runtime';
import { browserStorageError, emptyDatabase } from './strict-database.js';
import { connectionsLockName } from './web-lock.js';

/** A page that runs closes its connection within this time, in ms. */
const CLOSE_MS = 2_000;

/** Waits until every page has closed the database. @throws StorageFailed */
export async function deleteDatabase(name: string): Promise<void> {
  try {
    await promisifyRequest(indexedDB.deleteDatabase(name));
  } catch (error) {
    throw browserStorageError('delete', name, error);
  }
}

/**
 * Deletes the database of a node that was told to stop, or else all its data. A page that was frozen during a
 * transaction stays connected. A deletion would wait for it, could not be withdrawn, and would hold up every later
 * opening.
 *
 * @throws StorageFailed
 */
export async function eraseStorage(name: string, runtime: Pick<Runtime, 'setTimer'>): Promise<void> {
  const late = new AbortController();
  const timer = runtime.setTimer(CLOSE_MS, () => late.abort());
  try {
    await navigator.locks
      .request(connectionsLockName(name), { signal: late.signal }, () => deleteDatabase(name))
      .catch(() => emptyDatabase(name));
  } catch (error) {
    throw browserStorageError('delete', name, error);
  } finally {
    timer.cancel();
  }
}

/**
 * Keeps an empty database open until `signal`, to learn of its deletion. Resolves to its id, which is `newId` if it had
 * to be created. The id is the name of its only object store, so reading it needs no transaction that a page could
 * block.
 *
 * @throws StorageFailed, StorageFull
 */
export async function watchMarker(
  name: string,
  newId: string,
  onDeleted: () => void,
  signal: AbortSignal,
): Promise<string> {
  try {
    const request = indexedDB.open(name, 1);
    request.onupgradeneeded = () => request.result.createObjectStore(newId);
    const database = await promisifyRequest(request);
    database.onversionchange = database.onclose = onDeleted;
    if (signal.aborted) database.close();
    else onAbort(signal, () => database.close());
    return database.objectStoreNames[0] ?? newId;
  } catch (error) {
    throw browserStorageError('open', name, error);
  }
}
