import { processMemory } from '@flotilla/runtime/internal';
import { openStorage } from '@flotilla/storage';
import { MemoryFiles } from '@flotilla/storage/memory';
import { expect, test } from 'vitest';
import { manualRuntime, turns } from '../../../../1-basics/runtime/test/real-io.js';
import { collectGarbage } from './garbage-collection.js';

const MIB = 1_048_576;

test('a measurement right after a collection no longer counts dead buffers', () => {
  const buffers = Array.from({ length: 32 }, () => new Uint8Array(MIB).fill(1));
  collectGarbage();
  const before = processMemory()!;
  expect(before.residentBytes).toBeGreaterThan(buffers.length * MIB);
  buffers.length = 0;
  collectGarbage();
  expect(before.bufferBytes - processMemory()!.bufferBytes).toBeGreaterThan(30 * MIB);
});

test('an open log does not keep what it has recovered in memory', async () => {
  await using storage = await openStorage({ files: new MemoryFiles(), runtime: manualRuntime(), segmentBytes: 4_096 });
  const log = await storage.log(0);
  const recovered = await log.recover().then((groups) => new WeakRef(groups));
  await turns();
  collectGarbage();
  expect(recovered.deref()).toBeUndefined();
});
