import { crc32c } from '@flotilla/bytes';
import type { Runtime } from '@flotilla/runtime';
import type { ConformanceRunner } from '@flotilla/runtime/conformance';
import type { FilesFault } from '../memory/files-call.js';
import type { MemoryFiles } from '../memory/memory-files.js';
import type { SnapshotStore } from '../snapshot-store.js';
import { CRASH_MOMENTS, type FaultPlan, flippedCopies, type Run, runScript } from './faults.js';
import { survivalsOf } from './log-crash.js';
import { JOINT_CONFIGURATION, markAt } from './log-workload.js';
import { bytesOf, expectContent, outline, put, STILL } from './snapshot-workload.js';
import { check, equal, rejects, seededRandom, withOpen } from './suite.js';

/** Options for `snapshotStoreCrashConformance`. */
export interface SnapshotStoreCrashOptions {
  /** Opens the store over a disk with injected faults. */
  readonly open: (files: MemoryFiles, runtime: Pick<Runtime, 'now'>) => Promise<SnapshotStore>;
}

/** Registers the tests of a SnapshotStore over Files with crashes, faults and flipped bits. */
export function snapshotStoreCrashConformance(runner: ConformanceRunner, { open }: SnapshotStoreCrashOptions): void {
  for (const when of CRASH_MOMENTS) {
    runner.test(`a crash ${when} any call leaves only complete snapshots, and all committed ones`, () =>
      storeEverywhere(open, { kind: 'crash', when }),
    );
  }
  runner.test('a failed call loses no committed snapshot', () =>
    storeEverywhere(open, { kind: 'fail', afterBytes: 512 }),
  );
  runner.test('a full disk loses no committed snapshot', () =>
    storeEverywhere(open, { kind: 'fail', code: 'StorageFull', afterBytes: 512 }),
  );
  runner.test('a flipped bit is StorageCorrupt or harmless, never a wrong snapshot', async () => {
    const run = await runStore(open, undefined);
    for (const { flipped, where } of flippedCopies(run.files.crash('all'))) {
      const outcome = await readStore(open, flipped).catch((error: unknown) => error);
      const isWhole = Array.isArray(outcome) && JSON.stringify(outcome) === JSON.stringify(run.committed);
      if (!isWhole) await rejects(Promise.reject(outcome), 'StorageCorrupt', `a read with ${where}`);
    }
  });
}

interface StoreRun extends Run {
  /** The snapshots that must be there, and one more that may be. */
  readonly committed: readonly string[];
  readonly pending: string | undefined;
}

/** Takes two snapshots, the second one through a resumed partial, and prunes the first. */
async function runStore(open: SnapshotStoreCrashOptions['open'], plan: FaultPlan | undefined): Promise<StoreRun> {
  let committed: string[] = [];
  let pending: string | undefined;
  const script = async (store: SnapshotStore): Promise<void> => {
    pending = '1@5';
    await put(store, 1, 5, bytesOf(1300, 5));
    committed = ['1@5'];
    const writer = await store.create(1, markAt(9, 2, JOINT_CONFIGURATION));
    await writer.write(bytesOf(1300, 9).subarray(0, 600));
    await writer.abort({ keep: true });
    const resumed = await store.create(1, markAt(9, 2, JOINT_CONFIGURATION), { resume: true });
    equal(resumed.offset, 600, 'offset');
    await resumed.write(bytesOf(1300, 9).subarray(600));
    pending = '1@9';
    await resumed.commit();
    committed = ['1@9'];
    await store.prune(1, { below: 9 });
  };
  const run = await runScript(plan, (files) => withOpen(open(files, STILL), script));
  return { ...run, committed, pending };
}

async function storeEverywhere(open: SnapshotStoreCrashOptions['open'], fault: FilesFault): Promise<void> {
  const whole = await runStore(open, undefined);
  const random = seededRandom(4);
  for (let call = 1; call <= whole.files.calls; call++) {
    const run = await runStore(open, { call, fault });
    if (!run.files.isDead) equal(run.files.openHandles, [], `call ${call}: files still open`);
    for (const survival of [...survivalsOf(run.files, 24, random), 'process' as const]) {
      const crashed = run.files.crash(survival);
      const listed = outline(await withOpen(open(crashed, STILL), (store) => store.list()));
      const left = crashed.crash('none');
      const found = await readStore(open, left);
      equal(found, listed, `call ${call}: the list after a power cut`);
      const allowed = [run.committed, ...(run.pending === undefined ? [] : [[run.pending]])];
      check(
        allowed.some((list) => JSON.stringify(list) === JSON.stringify(found)),
        () => `call ${call}: ${JSON.stringify(found)} was found, expected one of ${JSON.stringify(allowed)}`,
      );
      equal(await readStore(open, left.crash('none')), found, `call ${call}: the snapshots after a power cut`);
    }
  }
}

/**
 * Reads and compares every listed snapshot, and returns their outlines. Then takes a new snapshot over any existing
 * partials.
 */
async function readStore(open: SnapshotStoreCrashOptions['open'], files: MemoryFiles): Promise<string[]> {
  const store = await open(files, STILL);
  const list = await store.list();
  for (const stored of list) await expectContent(store, stored, bytesOf(1300, stored.index), 0);
  const resumed = await store.create(1, markAt(9, 2, JOINT_CONFIGURATION), { resume: true });
  const content = bytesOf(1300, 9);
  check(resumed.offset <= content.length, 'a partial is longer than its content');
  await resumed.write(content.subarray(resumed.offset));
  const stored = await resumed.commit({ size: content.length, checksum: crc32c(content) });
  await expectContent(store, stored, content, 0);
  await store.prune(1, { all: true });
  for (const { group, index } of list) await put(store, group, index, bytesOf(1300, index));
  await store.close();
  return outline(list);
}
