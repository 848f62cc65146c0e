import { ByteReader, MalformedBytes } from '@flotilla/bytes';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Cursor, decodeCursor, encodeShortCursor } from './cursor.js';
import { readPackedPositions } from './packed-positions.js';

function cursorOf(revisions: readonly number[], step: number = 1): Cursor {
  return {
    scope: 7,
    after: undefined,
    positions: revisions.map((revision, at) => ({ group: 1 + step * at, revision })),
  };
}

test('a short cursor has the same positions', async () => {
  const revisions = fc.array(fc.oneof(fc.nat(2), fc.nat(), fc.maxSafeNat()), { maxLength: 40 });
  await fc.assert(
    fc.property(revisions, fc.constantFrom(1, 1, 3), (each, step) => {
      expect(decodeCursor(encodeShortCursor(cursorOf(each, step)), 7)).toEqual(cursorOf(each, step));
    }),
    { examples: [[[1, Number.MAX_SAFE_INTEGER - 21], 1]] },
  );
});

test('its length follows the differences between the revisions, not their size', () => {
  const lengthOf = (spread: number) =>
    encodeShortCursor(cursorOf(Array.from({ length: 1_024 }, (_, at) => 2 ** 40 + ((at * at) % spread)))).length;
  expect(lengthOf(1)).toBeLessThan(40);
  expect(lengthOf(13)).toBeLessThan(1_100);
});

test('any bytes give valid positions, or are malformed', async () => {
  await fc.assert(
    fc.property(fc.uint8Array(), (bytes) => {
      try {
        for (const { revision } of readPackedPositions(new ByteReader(bytes)))
          expect(revision).toBeGreaterThanOrEqual(0);
      } catch (error) {
        expect(error).toBeInstanceOf(MalformedBytes);
      }
    }),
  );
});
