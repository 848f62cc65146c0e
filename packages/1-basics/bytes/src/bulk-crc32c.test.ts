import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { blockFolder } from './block-folder.js';
import { bulkCrc32c, crc32c } from './index.js';

const BYTES = Uint8Array.from({ length: 200_000 }, (_, at) => Math.imul(at * at + 1, 0x9e37_79b1) >>> 24);

test('WebAssembly folding is used on servers, and not in browsers', () => {
  expect(blockFolder([1]) !== null).toBe('process' in globalThis);
});

test('equals crc32c for any range and previous checksum', async () => {
  await fc.assert(
    fc.property(fc.nat(100), fc.nat(BYTES.length), fc.nat(2 ** 32 - 1), (start, end, previous) => {
      const bytes = BYTES.subarray(start, end);
      expect(bulkCrc32c(bytes, previous)).toBe(crc32c(bytes, previous));
    }),
    { seed: 1, numRuns: 300 },
  );
});

test.each([8_192, 24_576, 45_808])('matches crc32c for lengths around %d bytes, a window boundary', (edge) => {
  for (let length = edge - 20; length <= edge + 20; length++) {
    expect(bulkCrc32c(BYTES.subarray(0, length))).toBe(crc32c(BYTES.subarray(0, length)));
  }
});

test('works without WebAssembly', async () => {
  // @ts-expect-error TypeScript does not resolve a path with a query.
  const fresh = await import('./bulk-crc32c.js?copy');
  vi.stubGlobal('WebAssembly', undefined);
  onTestFinished(() => void vi.unstubAllGlobals());
  expect(fresh.bulkCrc32c(BYTES)).toBe(crc32c(BYTES));
});
