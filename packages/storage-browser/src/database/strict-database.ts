import { promisifyRequest, type UseStore } from 'idb-keyval';
import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';
import type { Durability } from '@flotilla/storage';
import { failed, full } from '@flotilla/storage/internal/engine';
import { takeWebLock, type WebLock } from './web-lock.js';

const OBJECT_STORE = 'flotilla';
/** Counts how often the database was opened. The last context that opened it is the owner. */
const OWNER = ['owner'];

/**
 * An IndexedDB database with one object store and one owner. The owner holds a Web Lock. Because locks can be stolen,
 * each writing transaction also compares the count of openings. All writing transactions are strict: otherwise Chromium
 * does not sync, and a power cut can lose seconds of writes.
 */
export class StrictDatabase {
  readonly name: string;
  readonly durability: Durability;
  readonly #database: IDBDatabase;
  readonly #lock: WebLock;
  readonly #owner: number;
  readonly #writes = new Set<IDBTransaction>();
  #open = true;

  private constructor(name: string, database: IDBDatabase, lock: WebLock, durability: Durability, owner: number) {
    this.name = name;
    this.#database = database;
    this.#lock = lock;
    this.durability = durability;
    this.#owner = owner;
    database.onversionchange = () => this.#end();
    database.onclose = () => this.#end();
    void lock.lost.then(() => this.#abandon());
  }

  /** @throws {FlotillaError} StorageLocked, StorageFailed, StorageFull */
  static async open(name: string, runtime: Pick<Runtime, 'setTimer'>): Promise<StrictDatabase> {
    return StrictDatabase.openLocked(name, await takeWebLock(name, runtime));
  }

  /** Opens a database whose lock the caller has taken. @throws {FlotillaError} StorageFailed, StorageFull */
  static async openLocked(name: string, lock: WebLock): Promise<StrictDatabase> {
    let database: IDBDatabase | undefined;
    try {
      const request = indexedDB.open(name, 1);
      request.onupgradeneeded = () => request.result.createObjectStore(OBJECT_STORE);
      database = await promisifyRequest(request);
      let owner = 0;
      // One transaction: two contexts that open the database at once must get different counts.
      await strictStore(database)('readwrite', (objects) => {
        const count: IDBRequest<number | undefined> = objects.get(OWNER);
        count.onsuccess = () => objects.put((owner = (count.result ?? 0) + 1), OWNER);
        return committed(objects.transaction);
      });
      return new StrictDatabase(name, database, lock, durabilityOf(database), owner);
    } catch (error) {
      database?.close();
      await lock.release();
      throw browserStorageError('open', name, error);
    }
  }

  /** For reads through the functions of idb-keyval. */
  get store(): UseStore {
    return strictStore(this.#usable());
  }

  /**
   * Runs one atomic strict transaction and resolves when it is durable. `body` must make its requests synchronously. If
   * it throws, as `put` does when memory runs out, nothing is written.
   *
   * @throws {FlotillaError} StorageFull (nothing was written), StorageFailed (also if another context now owns the
   * database)
   */
  async write(path: string, body: (store: IDBObjectStore) => void): Promise<void> {
    let stolen = false;
    try {
      await strictStore(this.#usable())('readwrite', (store) => {
        const owner: IDBRequest<unknown> = store.get(OWNER);
        owner.onsuccess = () => {
          stolen = owner.result !== this.#owner;
          if (stolen) store.transaction.abort();
        };
        try {
          body(store);
        } catch (thrown) {
          // Otherwise the requests made so far would be committed without the rest.
          store.transaction.abort();
          throw thrown;
        }
        this.#writes.add(store.transaction);
        return committed(store.transaction).finally(() => this.#writes.delete(store.transaction));
      });
    } catch (error) {
      if (!stolen) throw browserStorageError('write', path, error);
      this.#end();
      throw failed('write', path, `another page or worker has opened the database ${this.name}`);
    }
  }

  /** Can be called again. */
  async close(): Promise<void> {
    this.#end();
    await this.#lock.release();
  }

  /** Aborts the writes in flight. If this page is frozen next, they would block the new owner. */
  #abandon(): void {
    this.#end();
    for (const transaction of this.#writes) {
      try {
        transaction.abort();
      } catch {
        // It is being committed, which needs nothing more from this page.
      }
    }
  }

  #end(): void {
    this.#open = false;
    this.#database.close();
  }

  #usable(): IDBDatabase {
    if (this.#open) return this.#database;
    throw new FlotillaError('StorageFailed', {
      message: `the database ${this.name} is closed, deleted, or now used by another page or worker`,
      details: { operation: 'use', path: this.name },
    });
  }
}

/**
 * The durability of strict transactions in this browser. A transaction only reports the hint that it was given. That a
 * power cut loses nothing was measured only in Chromium.
 */
function durabilityOf(database: IDBDatabase): Durability {
  const { durability } = database.transaction(OBJECT_STORE, 'readonly', { durability: 'strict' });
  return durability === 'strict' && /Chrom(e|ium)\/\d/.test(navigator.userAgent) ? 'power' : 'process';
}

/**
 * Resolves when a transaction is durable and rejects when it is aborted. `error` events are ignored: when a request
 * fails, as some browsers report a full quota, the transaction does not know the reason yet. It does once it is
 * aborted.
 */
function committed(transaction: IDBTransaction): Promise<void> {
  return new Promise((resolve, reject) => {
    transaction.oncomplete = () => resolve();
    transaction.onabort = () => reject(transaction.error ?? new Error('the transaction was aborted'));
  });
}

/** A store in the form of idb-keyval. The durability is that of the transactions created here. */
function strictStore(database: IDBDatabase): UseStore {
  return async (mode, callback) =>
    callback(database.transaction(OBJECT_STORE, mode, { durability: 'strict' }).objectStore(OBJECT_STORE));
}

/** All keys that begin with these parts. */
export function keysUnder(...parts: readonly (string | number)[]): IDBKeyRange {
  return IDBKeyRange.bound([...parts], [...parts, []]);
}

/**
 * Converts an error of IndexedDB or OPFS to an error of the port. Both report a full quota with the same error name:
 * IndexedDB on the transaction, OPFS by throwing it.
 */
export function browserStorageError(operation: string, path: string, error: unknown): Error {
  if (isFlotillaError(error)) return error;
  const name = typeof error === 'object' && error !== null && 'name' in error ? error.name : undefined;
  return name === 'QuotaExceededError' ? full(path, error) : failed(operation, path, error);
}
