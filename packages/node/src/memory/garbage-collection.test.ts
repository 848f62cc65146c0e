import { processMemory } from '@flotilla/runtime/internal';
import { expect, test } from 'vitest';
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
