import { promisifyRequest, type UseStore } from 'idb-keyval';
import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';
import type { Durability } from '@flotilla/storage';
import { failed, full } from '@flotilla/storage/internal/engine';
import { announceConnection, takeWebLock, type WebLock } from './web-lock.js';

const OBJECT_STORE = 'flotilla';
/** Counts how often the database was opened. The last context that opened it is the owner. */
const OWNER = ['owner'];

/** How a caller that takes the lock by itself uses a database. */
export interface DatabaseUse {
  /** Called when a page or the browser deletes the database, which closes it. */
  readonly onDeleted?: () => void;
  /** Writes succeed but store nothing, and the database keeps its owner. For reading when the browser has no room. */
  readonly discardsWrites?: boolean;
}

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
  readonly #inFlight = new Set<IDBTransaction>();
  readonly #discardsWrites: boolean;
  /** Called once the connection is closed and its last transaction has ended. */
  readonly #disconnected: () => void;
  #owner = 0;
  #open = true;

  private constructor(name: string, database: IDBDatabase, lock: WebLock, use: DatabaseUse, disconnected: () => void) {
    this.#disconnected = disconnected;
    this.name = name;
    this.#database = database;
    this.#lock = lock;
    this.durability = durabilityOf(database);
    this.#discardsWrites = use.discardsWrites === true;
    database.onversionchange = database.onclose = () => {
      this.#end();
      use.onDeleted?.();
    };
    void lock.lost.then(() => this.#abandon());
  }

  /** @throws {FlotillaError} StorageLocked, StorageFailed, StorageFull */
  static async open(name: string, runtime: Pick<Runtime, 'setTimer'>): Promise<StrictDatabase> {
    return StrictDatabase.openLocked(name, await takeWebLock(name, runtime));
  }

  /** Opens a database whose lock the caller has taken. @throws {FlotillaError} StorageFailed, StorageFull */
  static async openLocked(name: string, lock: WebLock, use: DatabaseUse = {}): Promise<StrictDatabase> {
    let database: IDBDatabase | undefined;
    let disconnected: (() => void) | undefined;
    try {
      disconnected = await announceConnection(name);
      database = await connectTo(name);
      const opened = new StrictDatabase(name, database, lock, use, disconnected);
      if (!opened.#discardsWrites) await opened.#claim();
      return opened;
    } catch (error) {
      database?.close();
      disconnected?.();
      await lock.release();
      throw browserStorageError('open', name, error);
    }
  }

  /** One transaction: two contexts that open the database at once must get different counts. */
  #claim(): Promise<void> {
    return this.#transact('readwrite', (store) => {
      const count: IDBRequest<number | undefined> = store.get(OWNER);
      count.onsuccess = () => store.put((this.#owner = (count.result ?? 0) + 1), OWNER);
      return committed(store.transaction);
    });
  }

  /** For reads through the functions of idb-keyval. */
  get store(): UseStore {
    return (mode, body) =>
      this.#transact(mode, body).catch((error: unknown) => {
        throw browserStorageError('read', this.name, error);
      });
  }

  /**
   * Runs one atomic strict transaction and resolves when it is durable. `body` must make its requests synchronously. If
   * it throws, as `put` does when memory runs out, nothing is written.
   *
   * @throws {FlotillaError} StorageFull (nothing was written), StorageFailed (also if another context now owns the
   * database)
   */
  async write(path: string, body: (store: IDBObjectStore) => void): Promise<void> {
    if (this.#discardsWrites) return;
    let stolen = false;
    try {
      await this.#transact('readwrite', (store) => {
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
        return committed(store.transaction);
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

  async #transact<T>(mode: IDBTransactionMode, body: (store: IDBObjectStore) => T | PromiseLike<T>): Promise<T> {
    const transaction = this.#usable().transaction(OBJECT_STORE, mode, { durability: 'strict' });
    this.#inFlight.add(transaction);
    for (const end of ['complete', 'abort'])
      transaction.addEventListener(end, () => {
        this.#inFlight.delete(transaction);
        if (!this.#open) this.#end();
      });
    return body(transaction.objectStore(OBJECT_STORE));
  }

  /** Aborts all transactions. If this page is frozen next, even a read would never end, and block the new owner. */
  #abandon(): void {
    this.#end();
    for (const transaction of this.#inFlight) {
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
    if (this.#inFlight.size === 0) this.#disconnected();
  }

  #usable(): IDBDatabase {
    if (this.#open) return this.#database;
    throw new FlotillaError('StorageFailed', {
      message: `the database ${this.name} is closed, deleted, or now used by another page or worker`,
      details: { operation: 'use', path: this.name },
    });
  }
}

function connectTo(name: string): Promise<IDBDatabase> {
  const request = indexedDB.open(name, 1);
  request.onupgradeneeded = () => request.result.createObjectStore(OBJECT_STORE);
  return promisifyRequest(request);
}

/** Deletes all in a database but the count of its openings, which fences earlier owners. It needs no free room. */
export async function emptyDatabase(name: string): Promise<void> {
  const database = await connectTo(name);
  try {
    const store = database.transaction(OBJECT_STORE, 'readwrite', { durability: 'strict' }).objectStore(OBJECT_STORE);
    store.delete(IDBKeyRange.upperBound(OWNER, true));
    store.delete(IDBKeyRange.lowerBound(OWNER, true));
    await committed(store.transaction);
  } finally {
    database.close();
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
