import { FlotillaError } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';
import { failed } from '@flotilla/storage/internal/engine';

/** How long to wait for a lock that is held (ms). Its owner may be a page or worker that is just being closed. */
const WAIT_MS = 1_000;

/** The exclusive right to use a database within this origin. */
export interface WebLock {
  /** Resolves if another context steals the lock, or the browser releases it. */
  readonly lost: Promise<void>;
  release(): Promise<void>;
}

/** The name of the Web Lock that guards a database. */
export function lockName(database: string): string {
  return `flotilla/${database}`;
}

/** The name of a Web Lock that all connections to a database share. IndexedDB cannot be asked whether there are any. */
export function connectionsLockName(database: string): string {
  return `flotilla-connections/${encodeURIComponent(database)}`;
}

/** Takes a share of that lock. Resolves to the function that releases it. */
export function announceConnection(database: string): Promise<() => void> {
  return new Promise((resolve, reject) => {
    const hold = (): Promise<void> => new Promise((release) => resolve(release));
    navigator.locks.request(connectionsLockName(database), { mode: 'shared' }, hold).catch(reject);
  });
}

/**
 * Takes the Web Lock `flotilla/<name>` if it is free. The lock ends within milliseconds after its context, however that
 * ends. A reloaded page may still find the lock of its previous instance, and waits briefly.
 *
 * @throws {FlotillaError} StorageLocked; StorageFailed if there are no Web Locks (the page is not secure)
 */
export async function takeWebLock(name: string, runtime: Pick<Runtime, 'setTimer'>): Promise<WebLock> {
  const locks: LockManager | undefined = globalThis.navigator?.locks;
  if (locks === undefined)
    throw failed('lock', name, 'no Web Locks are available; the page must be secure (https or localhost)');
  let release = (): void => undefined;
  const held = new Promise<void>((resolve) => (release = resolve));
  let request: Promise<unknown> = Promise.resolve();
  const giveUp = new AbortController();
  const granted = await new Promise<boolean>((resolve, reject) => {
    const timer = runtime.setTimer(WAIT_MS, () => {
      resolve(false);
      giveUp.abort();
    });
    request = locks.request(lockName(name), { signal: giveUp.signal }, () => {
      if (giveUp.signal.aborted) return undefined;
      timer.cancel();
      resolve(true);
      return held;
    });
    request.catch((error: unknown) => {
      timer.cancel();
      // After the lock was granted, `lost` reports the end.
      reject(failed('lock', name, error));
    });
  });
  if (!granted) {
    throw new FlotillaError('StorageLocked', {
      message: `the database ${name} is in use by another page or worker of this origin; close it first`,
      details: { path: name },
    });
  }
  let released = false;
  return {
    lost: request.then(
      () => (released ? new Promise<void>(() => undefined) : undefined),
      () => undefined,
    ),
    release: async () => {
      released = true;
      release();
      // If the lock was lost, there is nothing to release.
      await request.catch(() => undefined);
    },
  };
}
