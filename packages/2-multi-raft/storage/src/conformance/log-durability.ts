import type { LogEngine } from '../log-engine.js';
import type { Abandon, Abandonable } from './abandon.js';
import { prefixOf, recovered } from './log-crash.js';
import { randomBatches, scriptedBatches, workloadOf } from './log-workload.js';
import { seededRandom, type Test } from './suite.js';

/** What an engine has acknowledged is there, although the engine was never closed (Raft thesis, 3.8). */
export function durabilityTests(
  test: Test<Abandonable<LogEngine> & { open(): Promise<LogEngine> }>,
  abandon: Abandon,
): void {
  // Each kind of write is once the last before a crash, so no later write can make it durable.
  test('every kind of write survives if the engine is abandoned right after it', async (under) => {
    const workload = await workloadOf([...scriptedBatches(1), [{ group: 9, removed: true }]]);
    for (const [count, batch] of workload.batches.entries()) {
      const engine = await under.open();
      prefixOf(await engine.recover(), workload, exactly(count));
      await engine.append(batch);
      await abandon(under, engine);
    }
    prefixOf(await recovered(under.open()), workload, exactly(workload.batches.length));
  });

  test('a vote survives if nothing else has changed', async (under) => {
    const workload = await workloadOf([0, 2].map((vote) => [{ group: 1, hardState: { term: 5, vote, commit: 0 } }]));
    const engine = await under.open();
    await engine.recover();
    for (const batch of workload.batches) await engine.append(batch);
    await abandon(under, engine);
    prefixOf(await recovered(under.open()), workload, exactly(2));
  });

  test('an engine that is abandoned with appends in flight leaves whole batches, in order', async (under) => {
    const workload = await workloadOf(randomBatches(seededRandom(11), 40));
    let progress = exactly(0);
    for (const awaited of [1, 2, 3, 5, 8]) {
      const engine = await under.open();
      const found = prefixOf(await engine.recover(), workload, progress);
      const flight = workload.batches.slice(found, found + 8).map((batch) => engine.append(batch));
      // The others may fail with their engine, or never settle.
      void Promise.allSettled(flight);
      await flight[awaited - 1];
      await abandon(under, engine);
      progress = { acknowledged: found + awaited, issued: found + flight.length };
    }
    prefixOf(await recovered(under.open()), workload, progress);
  });
}

function exactly(batches: number): { readonly acknowledged: number; readonly issued: number } {
  return { acknowledged: batches, issued: batches };
}
