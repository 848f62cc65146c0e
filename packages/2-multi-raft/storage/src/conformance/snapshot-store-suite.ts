import { crc32c } from '@flotilla/bytes';
import type { Runtime } from '@flotilla/runtime';
import type { ConformanceRunner } from '@flotilla/runtime/conformance';
import type { SnapshotStore } from '../snapshot-store.js';
import { type Abandonable, abandoning } from './abandon.js';
import { JOINT_CONFIGURATION, markAt } from './log-workload.js';
import { bytesOf, drain, expectContent, outline, put, STILL } from './snapshot-workload.js';
import { check, equal, rejects, suiteTest, type Test, withOpen } from './suite.js';

/** The location of a test's snapshots. */
export interface SnapshotStoreUnderTest extends Abandonable<SnapshotStore> {
  /** Opens the store. May be called again after the previous one was closed. Ages are measured with `runtime`. */
  open(runtime: Pick<Runtime, 'now'>): Promise<SnapshotStore>;
  /** Paths of the open files, if known. There must be none after the store was closed. */
  openHandles?(): Promise<readonly string[]>;
  /** Called after the test. */
  dispose?(): Promise<void>;
}

/** Options for `snapshotStoreConformance`. */
export interface SnapshotStoreConformanceOptions {
  /** Called once per test; must return a location without snapshots. */
  create(): Promise<SnapshotStoreUnderTest>;
}

/** Registers a test that begins with an open store, which is closed afterwards. */
type StoreTest = (name: string, body: (store: SnapshotStore, under: SnapshotStoreUnderTest) => Promise<void>) => void;

/** Registers the tests that every SnapshotStore must pass. */
export function snapshotStoreConformance(runner: ConformanceRunner, options: SnapshotStoreConformanceOptions): void {
  const register = suiteTest(runner, options);
  const test: Test<SnapshotStoreUnderTest> = (name, body) =>
    register(name, async (under) => {
      await body(under);
      equal((await under.openHandles?.()) ?? [], [], 'files still open');
    });
  const storeTest: StoreTest = (name, body) =>
    test(name, (under) => withOpen(under.open(STILL), (store) => body(store, under)));
  runner.describe('snapshots', () => snapshotTests(storeTest));
  runner.describe('restarts', () => restartTests(test));
  runner.describe('durability', () => durabilityTests(register));
}

function snapshotTests(test: StoreTest): void {
  test('a fresh store is empty', async (store) => {
    equal(await store.list(), [], 'the list');
  });
  test('the newest snapshot of each group is listed, ascending by group', async (store) => {
    for (const [group, index] of [
      [7, 5],
      [2, 8],
      [7, 12],
      [7, 9],
    ] as const) {
      await put(store, group, index, bytesOf(10, index));
    }
    equal(outline(await store.list()), ['2@8', '7@12'], 'the list');
  });
  test('reading from an offset gives the rest; an empty snapshot gives nothing', async (store) => {
    const content = bytesOf(600_000, 4);
    const stored = await put(store, 1, 5, content);
    for (const offset of [0, 1, 299_999, 599_999, 600_000]) await expectContent(store, stored, content, offset);
    await rejects(drain(store.read(stored, { offset: 600_001 })), 'InvalidArgument', 'an offset past the end');
    await expectContent(store, await put(store, 1, 6, new Uint8Array(0)), new Uint8Array(0), 0);
  });
  test('a reader that stops early, or throws, leaves no file open', async (store, under) => {
    const stored = await put(store, 1, 5, bytesOf(600_000, 4));
    for await (const piece of store.read(stored)) {
      check(piece.length < stored.size, 'the snapshot arrived in one piece');
      break;
    }
    const failing = async (): Promise<void> => {
      for await (const piece of store.read(stored)) throw new Error(`${piece.length} bytes should not have been read`);
    };
    await failing().catch(() => undefined);
    equal((await under.openHandles?.()) ?? [], [], 'files that are open after reading');
  });
  test('nothing is listed before commit, or after abort', async (store) => {
    const writer = await store.create(1, markAt(5, 1));
    await writer.write(bytesOf(100, 1));
    equal(await store.list(), [], 'the list during writing');
    await writer.abort();
    await writer.abort();
    equal(await store.list(), [], 'the list after abort');
    await rejects(writer.write(bytesOf(1, 1)), 'StorageFailed', 'a write after abort');
  });
  test('a commit that differs from what was expected is StorageCorrupt and leaves nothing', async (store) => {
    for (const expected of [
      { size: 99, checksum: crc32c(bytesOf(100, 1)) },
      { size: 100, checksum: 1 },
    ]) {
      const writer = await store.create(1, markAt(5, 1));
      await writer.write(bytesOf(100, 1));
      await rejects(writer.commit(expected), 'StorageCorrupt', 'commit');
      equal(await store.list(), [], 'the list');
      const next = await store.create(1, markAt(5, 1), { resume: true });
      equal(next.offset, 0, 'offset of a resumed partial');
      await next.abort();
    }
  });
  test('a group can have only one writer at a time', async (store) => {
    const writer = await store.create(1, markAt(5, 1));
    await rejects(store.create(1, markAt(6, 1)), 'InvalidArgument', 'a second writer');
    const other = await store.create(2, markAt(5, 1));
    await writer.commit();
    await other.abort();
    await (await store.create(1, markAt(6, 1))).abort();
  });
  test('a chunk can be reused after it was written', async (store) => {
    const writer = await store.create(1, markAt(5, 1));
    const chunk = new Uint8Array(1000);
    for (let round = 0; round < 5; round++) {
      chunk.fill(round);
      await writer.write(chunk);
    }
    const stored = await writer.commit();
    await expectContent(
      store,
      stored,
      Uint8Array.from({ length: 5000 }, (_, at) => Math.floor(at / 1000)),
      0,
    );
  });
  test('a partial snapshot is removed if its mark differs or it is not resumed', async (store) => {
    for (const [mark, resume] of [
      [markAt(6, 1), true],
      [markAt(5, 2), true],
      [markAt(5, 1, JOINT_CONFIGURATION), true],
      [markAt(5, 1), false],
    ] as const) {
      const writer = await store.create(1, markAt(5, 1));
      await writer.write(bytesOf(100, 1));
      await writer.abort({ keep: true });
      const other = await store.create(1, mark, { resume });
      equal(other.offset, 0, `offset with ${JSON.stringify(mark)}`);
      await other.abort();
      const anew = await store.create(1, markAt(5, 1), { resume: true });
      equal(anew.offset, 0, 'offset of what was dropped');
      await anew.abort();
    }
  });
}

function restartTests(test: Test<SnapshotStoreUnderTest>): void {
  test('a committed snapshot is listed and can be read, also after a restart', async (under) => {
    const store = await under.open(STILL);
    const content = bytesOf(700_001, 1);
    const stored = await put(store, 3, 90, content);
    equal(
      stored,
      { group: 3, ...markAt(90, 2, JOINT_CONFIGURATION), size: content.length, checksum: crc32c(content) },
      'what was stored',
    );
    equal(await store.list(), [stored], 'the list');
    await expectContent(store, stored, content, 0);
    await store.close();
    const again = await under.open(STILL);
    equal(await again.list(), [stored], 'the list after a restart');
    await expectContent(again, stored, content, 0);
    await again.close();
  });
  test('pruning removes the older snapshots of one group, or all of them', async (under) => {
    const store = await under.open(STILL);
    for (const index of [5, 6, 7]) await put(store, 1, index, bytesOf(10, index));
    await put(store, 2, 1, bytesOf(10, 1));
    await store.prune(1, { below: 7 });
    equal(outline(await store.list()), ['1@7', '2@1'], 'the list');
    await store.prune(1, { all: true });
    equal(outline(await store.list()), ['2@1'], 'the list');
    await store.close();
    const again = await under.open(STILL);
    equal(outline(await again.list()), ['2@1'], 'the list after a restart');
    await again.close();
  });
  test('a kept partial snapshot resumes where it stopped, also after a restart', async (under) => {
    const content = bytesOf(90_000, 6);
    let store = await under.open(STILL);
    let writer = await store.create(1, markAt(5, 1));
    await writer.write(content.subarray(0, 30_000));
    await writer.abort({ keep: true });
    writer = await store.create(1, markAt(5, 1), { resume: true });
    equal(writer.offset, 30_000, 'offset');
    await writer.write(content.subarray(30_000, 60_000));
    await writer.abort({ keep: true });
    await store.close();
    store = await under.open(STILL);
    writer = await store.create(1, markAt(5, 1), { resume: true });
    equal(writer.offset, 60_000, 'offset after a restart');
    await writer.write(content.subarray(60_000));
    const stored = await writer.commit({ size: content.length, checksum: crc32c(content) });
    await expectContent(store, stored, content, 0);
    await store.close();
  });
  test('closing the store keeps the partial snapshots of open writers', async (under) => {
    const store = await under.open(STILL);
    const writer = await store.create(1, markAt(5, 1));
    await writer.write(bytesOf(5000, 1));
    await store.close();
    const again = await under.open(STILL);
    const resumed = await again.create(1, markAt(5, 1), { resume: true });
    equal(resumed.offset, 5000, 'offset');
    await resumed.abort();
    await again.close();
  });
  test('old partial snapshots are swept, except those of open writers', async (under) => {
    let now = 1000;
    const runtime = { now: () => now };
    const store = await under.open(runtime);
    const writer = await store.create(1, markAt(5, 1));
    await writer.write(bytesOf(100, 1));
    const other = await store.create(2, markAt(5, 1));
    await other.abort({ keep: true });
    now += 299;
    equal(await store.sweepPartials(300), 0, 'swept too early');
    now += 1;
    equal(await store.sweepPartials(300), 1, 'swept in time');
    await writer.abort({ keep: true });
    await store.close();
    now += 1000;
    const again = await under.open(runtime);
    equal(await again.sweepPartials(300), 0, 'swept at the opening');
    now += 300;
    equal(await again.sweepPartials(300), 1, 'swept in time after the opening');
    const resumed = await again.create(1, markAt(5, 1), { resume: true });
    equal(resumed.offset, 0, 'offset of what was swept');
    await resumed.abort();
    await again.close();
  });
}

function durabilityTests(test: Test<SnapshotStoreUnderTest>): void {
  const abandon = abandoning('snapshotStoreConformance');
  test('an abandoned store keeps its committed snapshot, and does not list an unfinished one', async (under) => {
    const store = await under.open(STILL);
    const unfinished = await store.create(2, markAt(5, 1));
    await unfinished.write(bytesOf(100, 2));
    const content = bytesOf(70_000, 1);
    const stored = await put(store, 1, 9, content);
    await abandon(under, store);
    await withOpen(under.open(STILL), async (again) => {
      equal(await again.list(), [stored], 'the list after a crash');
      await expectContent(again, stored, content, 0);
    });
  });
}
