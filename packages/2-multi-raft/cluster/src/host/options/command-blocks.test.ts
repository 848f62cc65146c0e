import { expect, test } from 'vitest';
import { copyIntoBlock } from './command-blocks.js';

test('each copy keeps its bytes, while the caller reuses its array and later copies fill blocks', () => {
  const reused = new Uint8Array(9_000);
  const lengths = Array.from({ length: 200 }, (_, at) => 1 + ((at * 997) % reused.length));
  const copies = lengths.map((length, at) => copyIntoBlock(reused.fill(at).subarray(0, length)));
  expect(copies.map((copy, at) => copy.filter((byte) => byte === at).length)).toEqual(lengths);
});
