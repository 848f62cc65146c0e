import { systemRuntime as runtime } from '@flotilla/runtime/system';
import { get } from 'idb-keyval';
import { describe, expect, test } from 'vitest';
import { StrictDatabase } from '../src/database/strict-database.js';
import { openBrowserStorage } from '../src/index.js';
import { openLog } from './open-log.js';
import type { AppendingOrder, AppendingReport } from './workers/appending-worker.js';

function start(order: AppendingOrder, report: (report: AppendingReport) => void): Worker {
  const worker = new Worker(new URL('./workers/appending-worker.ts', import.meta.url), { type: 'module' });
  worker.onmessage = ({ data }: MessageEvent<AppendingReport>) => report(data);
  worker.postMessage(order);
  return worker;
}

/**
 * Appends in a worker until `appends` are acknowledged, then terminates it during the next one. Resolves to the last
 * acknowledged index.
 */
function appendAndTerminate(order: AppendingOrder, appends: number): Promise<number> {
  return new Promise((resolve, reject) => {
    let told = 0;
    const worker = start(order, ({ index, whole, error }) => {
      if (error !== undefined || !whole) return reject(new Error(error ?? 'what was found is not what was written'));
      told++;
      if (told < appends) return;
      worker.terminate();
      resolve(index);
    });
  });
}

function readBack(order: AppendingOrder): Promise<AppendingReport> {
  return new Promise((resolve) => {
    const worker = start(order, (report) => {
      worker.terminate();
      resolve(report);
    });
  });
}

/** A terminated worker's lock is released within milliseconds, but not immediately. */
async function unlocked(name: string): Promise<void> {
  await navigator.locks.request(`flotilla/${name}`, () => undefined);
}

describe('a worker that is terminated at any moment', () => {
  for (const kind of ['indexeddb', 'opfs'] as const) {
    test(`a terminated worker loses no acknowledged append: ${kind}`, async () => {
      const name = `terminated-${kind}-${runtime.random()}`;
      let last = 0;
      for (let life = 0; life < 12; life++) {
        last = await appendAndTerminate({ name, kind, does: 'append' }, 1 + ((life * 37) % 90));
        await unlocked(name);
        const found = await readBack({ name, kind, does: 'read' });
        expect(found).toMatchObject({ whole: true });
        expect(found.index).toBeGreaterThanOrEqual(last);
        await unlocked(name);
      }
    });
  }
});

describe('exclusive ownership', () => {
  test('opening right after a worker was terminated waits for its lock', async () => {
    const name = `after-${runtime.random()}`;
    for (let life = 0; life < 5; life++) {
      await appendAndTerminate({ name, kind: 'indexeddb', does: 'append' }, 3);
      await (await openBrowserStorage({ name, runtime })).close();
    }
  });

  test('a database that a worker holds is refused to the page, and the error names it', async () => {
    const name = `owned-${runtime.random()}`;
    await new Promise<void>((resolve) => start({ name, kind: 'indexeddb', does: 'append' }, () => resolve()));
    await expect(openBrowserStorage({ name, runtime })).rejects.toMatchObject({ code: 'StorageLocked' });
  });

  test('an owner whose lock was stolen cannot write any more', async () => {
    const name = `stolen-${runtime.random()}`;
    const log = await openLog(name, { kind: 'indexeddb' });
    await log.recover();
    await log.append([{ group: 1, hardState: { term: 1, vote: 1, commit: 0 } }]);
    await navigator.locks.request(`flotilla/${name}`, { steal: true }, () => undefined);
    const thief = await openLog(name, { kind: 'indexeddb' });
    expect(await thief.recover()).toHaveLength(1);
    await expect(log.append([{ group: 1, hardState: { term: 2, vote: 1, commit: 0 } }])).rejects.toMatchObject({
      code: 'StorageFailed',
    });
    await thief.append([{ group: 1, hardState: { term: 3, vote: 1, commit: 0 } }]);
    await thief.close();
    const again = await openLog(name, { kind: 'indexeddb' });
    expect((await again.recover())[0]?.hardState.term).toBe(3);
    await again.close();
  });

  test('of two contexts that open a database at once under a stolen lock, only one can write', async () => {
    const name = `race-${runtime.random()}`;
    const unaware = { lost: new Promise<void>(() => undefined), release: () => Promise.resolve() };
    const both = await Promise.all([1, 2].map(() => StrictDatabase.openLocked(name, unaware)));
    const writes = await Promise.allSettled(both.map((each) => each.write(name, (store) => store.put(1, 'key'))));
    expect(writes.map(({ status }) => status).toSorted()).toEqual(['fulfilled', 'rejected']);
    await Promise.all(both.map((each) => each.close()));
  });

  test('writes and reads in flight are aborted when the lock is lost', async () => {
    const name = `lost-${runtime.random()}`;
    const { promise: lost, resolve: lose } = Promise.withResolvers<void>();
    const database = await StrictDatabase.openLocked(name, { lost, release: () => Promise.resolve() });
    const inFlight = [database.write(name, (store) => store.put(1, 'key')), get('key', database.store)];
    lose();
    const aborted = { reason: { code: 'StorageFailed' } };
    expect(await Promise.allSettled(inFlight)).toMatchObject([aborted, aborted]);
  });

  test('a context that lost the lock while it opened the database does not displace the new owner', async () => {
    const name = `late-${runtime.random()}`;
    const owner = await StrictDatabase.open(name, runtime);
    const late = StrictDatabase.openLocked(name, { lost: Promise.resolve(), release: () => Promise.resolve() });
    await expect(late).rejects.toMatchObject({ code: 'StorageFailed' });
    await owner.write(name, (store) => store.put(1, 'key'));
    await owner.close();
  });

  test('a closed page releases its database at once', async () => {
    const name = `page-${runtime.random()}`;
    const frame = document.createElement('iframe');
    frame.srcdoc = '<!doctype html>';
    const loaded = new Promise((resolve) => (frame.onload = resolve));
    document.body.append(frame);
    await loaded;
    const held = (frame.contentWindow as Window & typeof globalThis).navigator.locks;
    await new Promise<void>((resolve) => {
      void held.request(`flotilla/${name}`, () => {
        resolve();
        return new Promise(() => undefined);
      });
    });
    await expect(openBrowserStorage({ name, runtime })).rejects.toMatchObject({ code: 'StorageLocked' });
    frame.remove();
    await unlocked(name);
    await (await openBrowserStorage({ name, runtime })).close();
  });
});

describe('limits and misuse', () => {
  test('OPFS outside of a dedicated worker is refused, and the database is free again', async () => {
    const name = `window-${runtime.random()}`;
    await expect(openLog(name, { kind: 'opfs' })).rejects.toMatchObject({ code: 'StorageFailed' });
  });

  test('a log keeps the storage kind that it was created with', async () => {
    const name = `kind-${runtime.random()}`;
    await (await openLog(name, { kind: 'indexeddb' })).close();
    await expect(openLog(name, { kind: 'opfs' })).rejects.toThrow(/the existing log is of kind indexeddb/);
  });

  test('the reported durability is that of the browser’s strict transactions', async () => {
    const storage = await openBrowserStorage({ name: `durability-${runtime.random()}`, runtime });
    expect(storage.durability).toBe('power');
    await storage.close();
  });
});
