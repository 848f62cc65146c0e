import { MemoryFiles } from '@flotilla/storage/memory';
import { describe, expect, test } from 'vitest';
import { Tally } from '../report/tally.js';
import { storageCrash } from './storage-crashes.js';
import { openEngines, runScript, scriptOf } from './storage-script.js';
import { freshTruth } from './storage-truth.js';
import { verifyStorage } from './verify-storage.js';

/** A disk after the script, and what is known of it. */
async function afterScript(): Promise<{ files: MemoryFiles; truth: ReturnType<typeof freshTruth> }> {
  const truth = freshTruth();
  const files = new MemoryFiles();
  await runScript(await scriptOf(2), files, truth);
  return { files: files.fork('none'), truth };
}

describe('checking the state after a crash against acknowledged writes', () => {
  test('the script reaches compaction, reuse of segments, and snapshots of several groups', async () => {
    const { files, truth } = await afterScript();
    await verifyStorage(files.fork('none'), await scriptOf(2), truth);
    expect(truth.batches.acknowledged).toBe(12);
    expect([...truth.newest.keys()]).toEqual([1, 2]);
    const storage = await openEngines(files);
    expect((await storage.snapshots.list()).map(({ group }) => group)).toEqual([1]);
    await storage.close();
  });
  test('a missing acknowledged batch, catalog save or snapshot is reported', async () => {
    const { files, truth } = await afterScript();
    const verify = async (): Promise<void> => verifyStorage(files.fork('none'), await scriptOf(2), truth);
    truth.batches.acknowledged = ++truth.batches.begun;
    await expect(verify()).rejects.toThrow('not a prefix');
    truth.batches.acknowledged = --truth.batches.begun;
    truth.saves.acknowledged = ++truth.saves.begun;
    await expect(verify()).rejects.toThrow('the catalog');
    truth.saves.acknowledged = --truth.saves.begun;
    const newest = truth.newest.get(1);
    newest?.states.push({ group: 1, mark: newest.states[1]!.mark, content: new Uint8Array(1) });
    if (newest !== undefined) newest.reached.acknowledged = ++newest.reached.begun;
    await expect(verify()).rejects.toThrow('expected the newest snapshot of group 1');
  });
  test('a batch or snapshot that was never written is reported', async () => {
    const { files, truth } = await afterScript();
    truth.batches.begun = truth.batches.acknowledged = 5;
    await expect(verifyStorage(files.fork('none'), await scriptOf(2), truth)).rejects.toThrow('not a prefix');
    const other = await afterScript();
    other.truth.newest.delete(1);
    await expect(verifyStorage(other.files, await scriptOf(2), other.truth)).rejects.toThrow('was never committed');
  });
  test('replaying a call that does not exist fails', async () => {
    const options = { seed: 1, rounds: 2, survivals: 1, recoveryCrashEvery: 1 };
    const point = { call: 100_000, when: 'before', survival: 'none' } as const;
    await expect(storageCrash(options, point, new Tally())).rejects.toThrow(RangeError);
  });
});
