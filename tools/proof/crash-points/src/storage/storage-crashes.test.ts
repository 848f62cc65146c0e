import { MemoryFiles } from '@flotilla/storage/memory';
import { describe, expect, test } from 'vitest';
import { Tally } from '../report/tally.js';
import { storageCrash } from './storage-crashes.js';
import { openEngines, runScript, scriptOf } from './storage-script.js';
import { emptyExpectedState } from './expected-state.js';
import { verifyStorage } from './verify-storage.js';

/** A disk after the script, and what is known of it. */
async function afterScript(): Promise<{ files: MemoryFiles; expected: ReturnType<typeof emptyExpectedState> }> {
  const expected = emptyExpectedState();
  const files = new MemoryFiles();
  await runScript(await scriptOf(2), files, expected);
  return { files: files.fork('none'), expected };
}

describe('checking the state after a crash against acknowledged writes', () => {
  test('the script reaches compaction, reuse of segments, and snapshots of several groups', async () => {
    const { files, expected } = await afterScript();
    await verifyStorage(files.fork('none'), await scriptOf(2), expected);
    expect(expected.batches.acknowledged).toBe(12);
    expect([...expected.newest.keys()]).toEqual([1, 2]);
    const storage = await openEngines(files);
    expect((await storage.snapshots.list()).map(({ group }) => group)).toEqual([1]);
    await storage.close();
  });
  test('a missing acknowledged batch, catalog save or snapshot is reported', async () => {
    const { files, expected } = await afterScript();
    const verify = async (): Promise<void> => verifyStorage(files.fork('none'), await scriptOf(2), expected);
    expected.batches.acknowledged = ++expected.batches.begun;
    await expect(verify()).rejects.toThrow('not a prefix');
    expected.batches.acknowledged = --expected.batches.begun;
    expected.saves.acknowledged = ++expected.saves.begun;
    await expect(verify()).rejects.toThrow('the catalog');
    expected.saves.acknowledged = --expected.saves.begun;
    const newest = expected.newest.get(1);
    newest?.states.push({ group: 1, mark: newest.states[1]!.mark, content: new Uint8Array(1) });
    if (newest !== undefined) newest.reached.acknowledged = ++newest.reached.begun;
    await expect(verify()).rejects.toThrow('expected the newest snapshot of group 1');
  });
  test('a batch or snapshot that was never written is reported', async () => {
    const { files, expected } = await afterScript();
    expected.batches.begun = expected.batches.acknowledged = 5;
    await expect(verifyStorage(files.fork('none'), await scriptOf(2), expected)).rejects.toThrow('not a prefix');
    const other = await afterScript();
    other.expected.newest.delete(1);
    await expect(verifyStorage(other.files, await scriptOf(2), other.expected)).rejects.toThrow('was never committed');
  });
  test('replaying a call that does not exist fails', async () => {
    const options = { seed: 1, rounds: 2, survivals: 1, recoveryCrashEvery: 1 };
    const point = { call: 100_000, when: 'before', survival: 'none' } as const;
    await expect(storageCrash(options, point, new Tally())).rejects.toThrow(RangeError);
  });
});
