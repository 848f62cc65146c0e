import { isFlotillaError } from '@flotilla/errors';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  decodeSnapshotStreamAnswer,
  decodeSnapshotStreamHeader,
  encodeSnapshotStreamAnswer,
  encodeSnapshotStreamHeader,
  type SnapshotStreamAnswer,
  type SnapshotStreamHeader,
} from '../internal.js';
import { count, message, mutated } from '../../test/arbitraries.js';

const SNAP = 7;
const snapMessage = message.filter((each) => each.type === SNAP).map((each) => ({ ...each, entries: [] }));

const header: fc.Arbitrary<SnapshotStreamHeader> = fc
  .record({
    clusterEpoch: count,
    group: count,
    incarnation: count,
    message: snapMessage,
    size: count,
    checksum: fc.integer({ min: 0, max: 0xffff_ffff }),
    at: fc.double({ min: 0, max: 1, noNaN: true }),
  })
  .map(({ at, ...rest }) => ({ ...rest, offset: Math.floor(rest.size * at) }));

const answer: fc.Arbitrary<SnapshotStreamAnswer> = fc.record({
  status: fc.constantFrom('installed', 'resume', 'refused'),
  term: count,
  offset: count,
  error: fc.uint8Array(),
});

describe('a snapshot’s stream', () => {
  test('the header of a snapshot stream round-trips', async () => {
    await fc.assert(
      fc.property(header, (each) => {
        expect(decodeSnapshotStreamHeader(encodeSnapshotStreamHeader(each))).toEqual(each);
      }),
    );
  });

  test('the header of a streamed snapshot ends with the size of its files and its id', async () => {
    const [stored] = await fc.sample(header, { numRuns: 1 });
    const bytes = encodeSnapshotStreamHeader({ ...stored!, restoredBytes: 5, streamedId: 300 });
    expect([...bytes]).toEqual([...encodeSnapshotStreamHeader(stored!), 5, 0xac, 0x02]);
    expect(decodeSnapshotStreamHeader(bytes).streamedId).toBe(300);
  });

  test('the answer to a snapshot stream round-trips', async () => {
    await fc.assert(
      fc.property(answer, (each) => {
        expect(decodeSnapshotStreamAnswer(encodeSnapshotStreamAnswer(each))).toEqual(each);
      }),
    );
  });

  test('arbitrary and mutated bytes either decode or are refused with a typed error', async () => {
    const some = fc.oneof(
      fc.uint8Array({ maxLength: 80 }),
      mutated(header.map(encodeSnapshotStreamHeader)),
      mutated(answer.map(encodeSnapshotStreamAnswer)),
    );
    await fc.assert(
      fc.property(some, (bytes) => {
        for (const decode of [decodeSnapshotStreamHeader, decodeSnapshotStreamAnswer]) {
          try {
            decode(bytes);
          } catch (error) {
            expect(isFlotillaError(error, 'MalformedFrame') || isFlotillaError(error, 'IncompatibleVersion')).toBe(
              true,
            );
          }
        }
      }),
      { numRuns: 1000 },
    );
  });

  test('a header needs an offset within the content, and a MsgSnap', async () => {
    const [good] = await fc.sample(header, { numRuns: 1 });
    if (good === undefined) throw new Error('no sample');
    const beyond = encodeSnapshotStreamHeader({ ...good, size: 5, offset: 6 });
    expect(() => decodeSnapshotStreamHeader(beyond)).toThrow('offset 6 is beyond the size of 5 bytes');
    const other = { ...good.message, type: 3 as const, snapshot: undefined };
    expect(() => encodeSnapshotStreamHeader({ ...good, message: other })).toThrow('message type 3');
  });
});
