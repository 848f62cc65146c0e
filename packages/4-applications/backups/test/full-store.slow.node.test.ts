import { FlotillaError } from '@flotilla/errors';
import { until } from '@flotilla/fleet';
import { systemRuntime } from '@flotilla/runtime/system';
import { LocalCluster } from '@flotilla/testing';
import { expect, onTestFinished, test } from 'vitest';
import { AutomaticBackups, OUTPUT_LIMITS } from '../src/internal.js';
import { memoryPlace } from './memory-place.js';

const HOUR_MS = 3_600_000;

/** A cluster with 200 kB, and a store that refuses bytes beyond its quota. */
async function scene() {
  const cluster = await LocalCluster.start({ nodes: 1 });
  onTestFinished(() => cluster.stop());
  const { client } = cluster;
  for (let key = 0; key < 10; key++) await client.put(`${key}`, new Uint8Array(20_000));
  const { place, objects } = memoryPlace();
  const used = (): number => [...objects.values()].reduce((sum, { bytes }) => sum + bytes.length, 0);
  const quota = { bytes: Infinity };
  const put: typeof place.store.put = async (path, bytes, signal) => {
    if (used() + bytes.length > quota.bytes) throw new FlotillaError('StorageFull', { message: 'full', details: {} });
    await place.store.put(path, bytes, signal);
  };
  /** Runs a writer until it has logged an event so often. */
  async function runUntil(
    event: string,
    times: number,
    retention = { seriesMs: HOUR_MS, keepMs: HOUR_MS },
  ): Promise<void> {
    const [stop, events] = [new AbortController(), [] as string[]];
    const limits = { ...OUTPUT_LIMITS, packBytes: 20_000 };
    const running = new AutomaticBackups(
      { place: { ...place, store: { ...place.store, put } }, everyMs: 20, retention, limits },
      {
        member: async () => ({ client, nodeId: 1 }),
        ownPages: async () => undefined,
        runtime: systemRuntime,
        software: 'test',
        log: (_, name) => {
          if (events.push(name) && events.filter((each) => each === event).length === times) stop.abort();
        },
      },
    ).run(stop.signal);
    await until(event, () => stop.signal.aborted).finally(() => stop.abort());
    await running;
  }
  return { runUntil, used, quota };
}

test('a failed run leaves no packs that would use up the space of the next one', async () => {
  const { runUntil, used, quota } = await scene();
  quota.bytes = 150_000;
  await runUntil('backup.failed', 2);
  expect(used()).toBe(0);
});

test('a shorter retention frees a full store', async () => {
  const { runUntil, used, quota } = await scene();
  await runUntil('backup.stored', 3, { seriesMs: 0, keepMs: HOUR_MS });
  quota.bytes = used();
  await runUntil('backup.stored', 1, { seriesMs: HOUR_MS, keepMs: 0 });
  expect(used()).toBeLessThan(quota.bytes / 2);
});
