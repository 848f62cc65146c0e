import { expect, test } from 'vitest';
import { turns } from '../../../1-basics/runtime/test/real-io.js';
import { BlockingWrites } from './blocking-writes.js';

function onFastDisk(writes = new BlockingWrites()): BlockingWrites {
  for (let write = 0; write < 20; write++) writes.took(512, 0.1);
  return writes;
}

test('writes to an unmeasured disk and large writes use the thread pool', () => {
  expect(new BlockingWrites().admit(512)).toBe(false);
  expect(onFastDisk().admit(1024 * 1024)).toBe(false);
});

test('at most one write per event-loop turn blocks', async () => {
  const writes = onFastDisk();
  expect([writes.admit(512), writes.admit(512)]).toEqual([true, false]);
  await turns();
  expect(writes.admit(512)).toBe(true);
});

test('a slow write ends the blocking until the disk is fast again', () => {
  const writes = onFastDisk();
  writes.took(512, 16);
  expect(writes.admit(512)).toBe(false);
  expect(onFastDisk(writes).admit(512)).toBe(true);
});
