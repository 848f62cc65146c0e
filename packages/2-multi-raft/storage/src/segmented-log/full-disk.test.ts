import { describe, expect, test } from 'vitest';
import { entriesOf, markAt } from '../conformance/log-workload.js';
import type { LogBatch } from '../log-engine.js';
import { seededRandom } from '../conformance/suite.js';
import { MemoryLogEngine } from '../log/memory-log-engine.js';
import { differenceOf } from '../log/tee-log-engine.js';
import { MemoryFiles } from '../memory/memory-files.js';
import { FileLogEngine } from './file-log-engine.js';

const SEGMENT = 16_384;

function open(files: MemoryFiles): Promise<FileLogEngine> {
  const runtime = { randomBytes: (length: number) => new Uint8Array(length).fill(7) };
  return FileLogEngine.open({ files, folder: 'log', runtime, segmentBytes: SEGMENT });
}

const round = (index: number): LogBatch => [
  { group: index % 3, entries: entriesOf(Math.floor(index / 3) + 1, 1, 1, 900) },
];

describe('a full disk', () => {
  test('a full disk refuses appends with StorageFull, loses nothing, and recovers after a compaction', async () => {
    const files = new MemoryFiles({ capacityBytes: 6 * SEGMENT });
    const model = new MemoryLogEngine();
    const engine = await open(files);
    await engine.recover();
    await model.recover();
    let index = 0;
    const appendBoth = async (batch: LogBatch): Promise<void> => {
      await engine.append(batch);
      await model.append(batch);
    };
    await expect(
      (async () => {
        for (; index < 1000; index++) await appendBoth(round(index));
      })(),
    ).rejects.toMatchObject({ code: 'StorageFull', outcome: 'definite' });
    expect(index).toBeGreaterThan(30);
    await expect(engine.append(round(index))).rejects.toMatchObject({ code: 'StorageFull' });

    // A vote still goes through, and so do the mark and the compaction that make room.
    await appendBoth([{ group: 0, hardState: { term: 9, vote: 2, commit: 0 } }]);
    for (let group = 0; group < 3; group++) {
      const last = Math.floor((index - 1 - group) / 3) + 1;
      await appendBoth([{ group, snapshotMark: markAt(last, 1), compactTo: last }]);
    }
    await engine.idle();
    for (let more = 0; more < 200; more++, index++) {
      await appendBoth(round(index));
      if (more % 5 === 4) {
        const group = index % 3;
        const last = Math.floor(index / 3) + 1;
        await appendBoth([{ group, snapshotMark: markAt(last, 1), compactTo: last }]);
      }
    }
    await engine.close();
    const again = await open(files.crash('none'));
    expect(differenceOf(await again.recover(), model.contents())).toBeUndefined();
    await again.close();
  });

  test('a full disk refuses the appends queued behind a refused one, but no earlier ones', async () => {
    const files = new MemoryFiles({ capacityBytes: 2 * SEGMENT });
    const engine = await open(files);
    await engine.recover();
    const flight = Array.from({ length: 60 }, (_, index) => engine.append(round(index)));
    const outcomes = await Promise.allSettled(flight);
    const taken = outcomes.findIndex(({ status }) => status === 'rejected');
    expect(taken).toBeGreaterThan(0);
    expect(outcomes.slice(taken).every(({ status }) => status === 'rejected')).toBe(true);
    await engine.close();
    const again = await open(files.crash('none'));
    const held = (await again.recover()).reduce((sum, { entries }) => sum + entries.length, 0);
    expect(held).toBe(taken);
    await again.close();
  });

  test('a batch that is larger than a segment needs its space only once, also after it was refused', async () => {
    const files = new MemoryFiles({ capacityBytes: 6 * SEGMENT });
    await using engine = await open(files);
    await engine.recover();
    const batch = [{ group: 1, entries: entriesOf(1, 20, 1, SEGMENT) }];
    await expect(engine.append(batch)).rejects.toMatchObject({ code: 'StorageFull' });
    files.capacityBytes += 20 * SEGMENT;
    await expect(engine.append(batch)).resolves.toBeUndefined();
  });

  test('creating a log on a full disk fails with StorageFull, and leaves the folder usable', async () => {
    const files = new MemoryFiles({ capacityBytes: SEGMENT - 1 });
    const engine = await open(files);
    await expect(engine.recover()).rejects.toMatchObject({ code: 'StorageFull' });
    await engine.close();
    files.capacityBytes = 10 * SEGMENT;
    const again = await open(files);
    expect(await again.recover()).toEqual([]);
    await again.append(round(0));
    await again.close();
  });

  test('a full disk leaves no incomplete segment behind, whose space a snapshot may need', async () => {
    const files = new MemoryFiles({ capacityBytes: 2 * SEGMENT + 5000 });
    const engine = await open(files);
    await engine.recover();
    await Promise.allSettled(Array.from({ length: 60 }, (_, index) => engine.append(round(index))));
    await engine.idle();
    const sizes = files.paths().map((path) => files.peek(path)?.length);
    expect(sizes.every((size) => size === SEGMENT)).toBe(true);
    await engine.close();
  });

  test('a momentarily full disk gives StorageFull, and does not stop the engine', async () => {
    const files = new MemoryFiles();
    const engine = await open(files);
    await engine.recover();
    let refused = 0;
    for (let index = 0; index < 200; index++) {
      const isFull = index % 40 > 30;
      files.capacityBytes = isFull ? 0 : Number.POSITIVE_INFINITY;
      await engine.append([{ group: index, entries: entriesOf(1, 1, 1, 900) }]).catch((error: unknown) => {
        expect(error).toMatchObject({ code: 'StorageFull' });
        refused++;
      });
    }
    expect(refused).toBeLessThan(60);
    files.capacityBytes = Number.POSITIVE_INFINITY;
    await engine.append([{ group: 999, entries: entriesOf(1, 1, 1, 900) }]);
    await engine.close();
  });
});

describe('a full disk that copies on write', () => {
  test('a batch refused in preallocated space is later written at the same position', async () => {
    const files = new MemoryFiles({ copiesOnWrite: true });
    const engine = await open(files);
    await engine.recover();
    await engine.append(round(0));
    await engine.idle();
    files.capacityBytes = files.usedBytes;
    const bytes = files.usedBytes;
    for (let attempt = 0; attempt < 3; attempt++) {
      await expect(engine.append(round(1))).rejects.toMatchObject({ code: 'StorageFull', outcome: 'definite' });
    }
    files.capacityBytes = Number.POSITIVE_INFINITY;
    await engine.append(round(1));
    expect(files.usedBytes).toBe(bytes);
    await engine.close();
    const again = await open(files.crash('none'));
    expect((await again.recover()).map(({ entries }) => entries.length)).toEqual([1, 1]);
    await again.close();
  });

  test('after a partly written, refused batch, the log continues with the same or another batch', async () => {
    for (let seed = 1; seed <= 60; seed++) {
      const random = seededRandom(seed);
      let isFull = false;
      const files = new MemoryFiles({
        onCall: ({ operation, length }) =>
          isFull && operation === 'writeAt' && random() < 0.7
            ? { kind: 'fail', code: 'StorageFull', afterBytes: Math.floor((random() * 2 * length) / 512) * 512 }
            : undefined,
      });
      const model = new MemoryLogEngine();
      const engine = await open(files);
      await engine.recover();
      await model.recover();
      const lasts = [0, 0, 0];
      for (let step = 0; step < 150; step++) {
        isFull = step % 30 > 20;
        const group = Math.floor(random() * 3);
        const last = lasts[group]!;
        const count = 1 + Math.floor(random() * 4);
        const batch: LogBatch =
          random() < 0.2 && last > 0
            ? [{ group, snapshotMark: markAt(last, 1), compactTo: last }]
            : [{ group, entries: entriesOf(last + 1, count, 1, Math.floor(random() * 900)) }];
        const error = await engine.append(batch).catch((caught: unknown) => caught);
        if (error === undefined) {
          await model.append(batch);
          if (batch[0]?.entries !== undefined) lasts[group] = last + count;
        } else {
          expect(error, `seed ${seed}, step ${step}`).toMatchObject({ code: 'StorageFull' });
        }
      }
      isFull = false;
      await engine.append([{ group: 9, hardState: { term: 1, vote: 1, commit: 0 } }]);
      await model.append([{ group: 9, hardState: { term: 1, vote: 1, commit: 0 } }]);
      if (random() < 0.5) await engine.idle();
      const again = await open(files.crash(random() < 0.5 ? 'none' : 'all'));
      expect(differenceOf(await again.recover(), model.contents()), `seed ${seed}`).toBeUndefined();
      await again.close();
    }
  });
});
