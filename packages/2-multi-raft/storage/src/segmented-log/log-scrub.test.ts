import { expect, test } from 'vitest';
import { entriesOf, markAt } from '../conformance/log-workload.js';
import { SECTOR_BYTES } from '../files.js';
import type { LogBatch, LogScrubber } from '../log-engine.js';
import { MemoryLogEngine } from '../log/memory-log-engine.js';
import { differenceOf } from '../log/tee-log-engine.js';
import { MemoryFiles } from '../memory/memory-files.js';
import { FileLogEngine } from './file-log-engine.js';

const open = (files: MemoryFiles): Promise<FileLogEngine> =>
  FileLogEngine.open({ files, folder: 'log', segmentBytes: 8 * SECTOR_BYTES });

/**
 * A log with compacted, full, active, ready and free segments. Group 1 is busy, group 2 idle, and group 3 has a vote.
 */
async function usedLog() {
  const files = new MemoryFiles();
  const [engine, model] = [await open(files), new MemoryLogEngine()];
  await Promise.all([engine.recover(), model.recover()]);
  const append = async (batch: LogBatch): Promise<void> => {
    await engine.append(batch);
    await model.append(batch);
  };
  let last = 0;
  const work = (): Promise<void> => {
    const compaction = ++last > 12 ? { snapshotMark: markAt(last - 8, 1), compactTo: last - 12 } : {};
    return append([{ group: 1, entries: entriesOf(last, 1, 1, 300), ...compaction }]);
  };
  await append([{ group: 2, hardState: { term: 1, vote: 1, commit: 2 }, entries: entriesOf(1, 2, 1, 600) }]);
  await append([{ group: 3, hardState: { term: 9, vote: 2, commit: 0 } }]);
  while (last < 50) await work();
  await engine.idle();
  const damages: Error[] = [];
  const scrubber: LogScrubber = {
    pace: async () => undefined,
    damaged: (error) => damages.push(error),
    rewrite(group) {
      const { hardState, snapshotMark, entries } = model.contents().find((each) => each.group === group)!;
      const after = entries.filter(({ index }) => index > (snapshotMark?.index ?? 0));
      return append([{ group, snapshotMark, resetLog: true, hardState, entries: after }]);
    },
  };
  const flip = (path: string, at: number): void => files.tamper(path, at, Uint8Array.of(files.peek(path)![at]! ^ 4));
  const expectWhole = async (): Promise<void> => {
    await engine.close();
    expect(differenceOf(await (await open(files)).recover(), model.contents())).toBeUndefined();
  };
  const segments = files.paths().filter((path) => path.includes('segment-'));
  /** The compacted segment, which has the vote and the entries of the idle groups. */
  const oldest = segments.find((path) => files.peek(path)![32] === 2)!;
  return { files, engine, append, work, scrubber, damages, flip, expectWhole, segments, oldest };
}

test('after a scrub, a start finds all, whichever sector was damaged', async () => {
  const { segments, files } = await usedLog();
  expect(new Set(segments.map((path) => files.peek(path)![32]))).toEqual(new Set([0, 1, 2]));
  for (const path of segments) {
    for (let at = 40; at < files.peek(path)!.length; at += SECTOR_BYTES) {
      const { engine, scrubber, flip, expectWhole } = await usedLog();
      flip(path, at);
      await engine.scrub(scrubber);
      await expectWhole();
    }
  }
});

test('all segments may be damaged at once, while appends go on during the renewal', async () => {
  const { engine, scrubber, damages, flip, expectWhole, segments, work } = await usedLog();
  for (const path of segments) flip(path, 40);
  await engine.scrub({ ...scrubber, rewrite: (group) => work().then(() => scrubber.rewrite(group)) });
  expect(damages).toHaveLength(segments.length);
  await expectWhole();
});

test('a sector that cannot be read counts as damage', async () => {
  const { files, engine, scrubber, damages, expectWhole, oldest } = await usedLog();
  files.onCall = ({ operation, path }) => (operation === 'readAt' && path === oldest ? { kind: 'fail' } : undefined);
  await engine.scrub(scrubber);
  files.onCall = undefined;
  expect(damages).toMatchObject([{ code: 'StorageFailed' }]);
  await expectWhole();
});

test('a segment counts as damaged only after two failed reads, and only until a scrub can read it', async () => {
  const { files, engine, scrubber, damages, oldest } = await usedLog();
  const refusing = { ...scrubber, rewrite: () => Promise.reject(new Error('not now')) };
  let failures = 1;
  files.onCall = ({ operation, path }) =>
    operation === 'readAt' && path === oldest && failures-- > 0 ? { kind: 'fail' } : undefined;
  await engine.scrub(refusing);
  expect(damages).toEqual([]);
  failures = 2;
  await expect(engine.scrub(refusing)).rejects.toThrow();
  await engine.scrub(refusing);
  expect(damages).toHaveLength(1);
});

test.each([1, 3, 20])('a whole log shows no damage, with %i appends between two reads', async (count) => {
  const { engine, scrubber, damages, expectWhole, work } = await usedLog();
  let working = Promise.resolve();
  const pace = async (): Promise<void> => {
    await working;
    for (let at = 1; at < count; at++) await work();
    working = work();
  };
  for (let passes = 0; passes < 5; passes++) await engine.scrub({ ...scrubber, pace });
  await working;
  expect(damages).toEqual([]);
  await expectWhole();
});

test('damage that cannot be renewed yet does not fail the engine, and the next scrub renews it', async () => {
  const { engine, scrubber, flip, expectWhole, oldest, work } = await usedLog();
  flip(oldest, SECTOR_BYTES + 40);
  const refusal = new Error('not now');
  await expect(engine.scrub({ ...scrubber, rewrite: () => Promise.reject(refusal) })).rejects.toBe(refusal);
  for (let at = 0; at < 50; at++) await work();
  await engine.scrub(scrubber);
  await expectWhole();
});

test('a scrub that finds no room for another segment rejects, and the log goes on in the damaged one', async () => {
  const files = new MemoryFiles();
  const engine = await open(files);
  await engine.recover();
  await engine.idle();
  files.capacityBytes = 0;
  files.tamper(
    files.paths().find((path) => path.includes('segment-'))!,
    40,
    Uint8Array.of(99),
  );
  const scrubber = { pace: async () => undefined, damaged: () => undefined, rewrite: async () => undefined };
  await expect(engine.scrub(scrubber)).rejects.toMatchObject({ code: 'StorageFull' });
  await engine.append([{ group: 1, hardState: { term: 1, vote: 1, commit: 0 } }]);
});

test('a log that is closed during a scrub reports no damage', async () => {
  const { engine, scrubber, damages } = await usedLog();
  await expect(engine.scrub({ ...scrubber, pace: () => engine.close() })).rejects.toMatchObject({
    code: 'StorageFailed',
  });
  expect(damages).toEqual([]);
});

test('after an erasure, no file has a dropped entry, and a start finds all others', async () => {
  const { files, engine, append, work, expectWhole } = await usedLog();
  const data = new Uint8Array(40).fill(0x5e);
  const holders = (): string[] => files.paths().filter((path) => files.peek(path)!.join().includes(data.join()));
  await append([{ group: 4, entries: entriesOf(1, 1, 1, 1).map((entry) => ({ ...entry, data })) }]);
  await append([{ group: 4, snapshotMark: markAt(1, 1), compactTo: 1 }]);
  expect(holders()).toHaveLength(1);
  await Promise.all([engine.erase(), work().then(work)]);
  expect(holders()).toEqual([]);
  await expectWhole();
});

test('entries are read back while compactions move them', async () => {
  const { engine, append, work } = await usedLog();
  const entries = entriesOf(1, 30, 1, 200);
  for (const entry of entries) await append([{ group: 4, entries: [entry] }]);
  const load = { isOn: true };
  const moving = (async () => {
    for (let round = 0; round < 20; round++) await work().then(() => engine.erase());
    load.isOn = false;
  })();
  while (load.isOn) expect(await engine.readEntries(4, 3, 28)).toEqual(entries.slice(2, 28));
  await moving;
  await expect(engine.readEntries(4, 3, 31)).rejects.toMatchObject({ code: 'StorageCorrupt' });
});

test.each([10, 40])('a read passes over damage at byte %i of a batch, but never gives a replaced entry', async (at) => {
  const outcomes = [];
  for (const damaged of [1, 2, 3, 4]) {
    const files = new MemoryFiles();
    const engine = await open(files);
    await engine.recover();
    for (const [group, first, term] of [
      [1, 1, 1],
      [1, 1, 2],
      [2, 1, 1],
      [1, 2, 2],
    ] as const)
      await engine.append([{ group, entries: entriesOf(first, 1, term, 20) }]);
    const path = files.paths().find((each) => (files.peek(each)![SECTOR_BYTES] ?? 0) > 0)!;
    files.tamper(path, damaged * SECTOR_BYTES + at, Uint8Array.of(0xee));
    const terms = engine.readEntries(1, 1, 2).then((entries) => entries.map(({ term }) => term).join());
    outcomes.push(await terms.catch(({ code }) => code));
  }
  expect(outcomes).toEqual(['2,2', 'StorageCorrupt', '2,2', 'StorageCorrupt']);
});
