import { expect, test } from 'vitest';
import type { Lock } from '../src/index.js';
import { clientProcess, start } from './lock-cluster.js';

const LOST = { code: 'LeaseExpired', outcome: 'unknown' };
const TTL_MS = 10_000;

/** A client whose callbacks can take longer than their lock lives, without a turn of the event loop. */
async function holder() {
  const cluster = await start(1);
  const { client, runtime } = await clientProcess(cluster, 'holder');
  let blockedMs = 0;
  const wallClock = runtime.wallClock.bind(runtime);
  runtime.wallClock = () => wallClock() + blockedMs;
  return {
    client,
    block: (): void => void (blockedMs += TTL_MS),
    run: <T>(callback: (lock: Lock) => T, shared = false) =>
      cluster.settle(client.lock('job', { ttlMs: TTL_MS, shared }, callback), 2 * TTL_MS),
  };
}

test('a callback that has lost its lock rejects, although it never looks at the signal', async () => {
  const { client, block, run } = await holder();
  await expect(run(block)).rejects.toMatchObject(LOST);
  await expect(run(block, true)).rejects.toMatchObject(LOST);
  await expect(run((lock) => (block(), lock.release()))).rejects.toMatchObject(LOST);
  const revoked = (lock: Lock): Promise<unknown> =>
    Promise.all([client.leases.revoke(lock.lease), new Promise((lost) => lock.signal.addEventListener('abort', lost))]);
  await expect(run(revoked)).rejects.toMatchObject(LOST);
});

test('the error of a callback comes before the loss of its lock', async () => {
  const { block, run } = await holder();
  await expect(run(() => (block(), Promise.reject(new RangeError('own'))))).rejects.toThrow(RangeError);
});

test('a callback that has released its lock may take any time', async () => {
  const { block, run } = await holder();
  expect(await run((lock) => lock.release().then(() => (block(), 'done')))).toBe('done');
});
