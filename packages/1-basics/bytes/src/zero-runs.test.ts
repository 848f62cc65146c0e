import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { decode, encode } from './codec.js';
import { concat, MalformedBytes } from './index.js';
import { withoutZeroRuns } from './zero-runs.js';

const CODEC = withoutZeroRuns(4_096);

test('any bytes come back, and a run of zeros takes a few', async () => {
  const part = fc.oneof(
    fc.uint8Array({ maxLength: 40 }),
    fc.nat(100).map((length) => new Uint8Array(length)),
  );
  await fc.assert(
    fc.property(fc.array(part, { maxLength: 12 }), (parts) => {
      const bytes = concat([Uint8Array.of(1), ...parts]).subarray(1);
      expect(decode(CODEC, encode(CODEC, bytes))).toEqual(bytes);
    }),
  );
  expect(encode(CODEC, new Uint8Array(4_096).fill(1, 4_080))).toEqual(
    Uint8Array.of(128, 32, 240, 31, 16, ...Array(16).fill(1)),
  );
});

test('other bytes are read or refused', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 12 }), (bytes) => {
      try {
        return decode(CODEC, bytes).length <= 4_096;
      } catch (error) {
        return error instanceof MalformedBytes;
      }
    }),
  );
});
