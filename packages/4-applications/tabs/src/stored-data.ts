import { toHex } from '@flotilla/bytes/internal';
import { isFlotillaError } from '@flotilla/errors';
import { systemRuntime } from '@flotilla/runtime/system';
import {
  browserStorageError,
  deleteDatabase,
  eraseStorage,
  lockName,
  watchMarker,
} from '@flotilla/storage-browser/internal';
import { REPLICAS } from './tab-channels.js';

/**
 * The databases of one name: one for each replica, and an empty marker that every running tab keeps open. Deleting the
 * marker tells them all that the data is gone. A tab that slept meanwhile finds a marker with another id.
 */
export class StoredData {
  readonly #prefix: string;
  readonly #marker: string;
  #id: string | undefined;

  constructor(name: string) {
    this.#prefix = `flotilla/${name}`;
    this.#marker = `${this.#prefix}/marker`;
  }

  databaseOf(replica: number): string {
    return `${this.#prefix}/${replica}`;
  }

  /**
   * Calls `onDeleted` if the data was deleted since the last call, or is before `signal`. Waits for a `destroy` to end.
   */
  async watch(onDeleted: () => void, signal: AbortSignal): Promise<void> {
    const newId = toHex(systemRuntime.randomBytes(8));
    try {
      const id = await this.#locked('shared', () => watchMarker(this.#marker, newId, onDeleted, signal));
      if ((this.#id ??= id) !== id) onDeleted();
    } catch (error) {
      if (!isFlotillaError(error, 'StorageFull')) throw error;
      // There is no marker, and no room for one. Data that was stored without a marker must still be readable.
      if (this.#id !== undefined) onDeleted();
    }
  }

  /** Makes every tab stop, and keeps what the replicas have stored. */
  async stopAllTabs(): Promise<void> {
    await deleteDatabase(this.#marker);
  }

  async destroy(): Promise<void> {
    const erase = (): Promise<unknown> =>
      Promise.all(REPLICAS.map((replica) => eraseStorage(this.databaseOf(replica), systemRuntime)));
    await this.#locked('exclusive', async () => {
      await Promise.all([this.stopAllTabs(), erase()]);
      // A tab may have written, or created a database again, just before it stopped.
      await erase();
    });
  }

  async #locked<T>(mode: LockMode, work: () => Promise<T>): Promise<T> {
    try {
      return await navigator.locks.request(lockName(this.#marker), { mode }, work);
    } catch (error) {
      throw browserStorageError('open', this.#marker, error);
    }
  }
}
