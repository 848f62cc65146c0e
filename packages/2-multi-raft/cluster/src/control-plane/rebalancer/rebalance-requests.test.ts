import { ByteReader, ByteWriter, type Codec } from '@flotilla/bytes/internal';
import { describe, expect, test } from 'vitest';
import { NODE_LOAD, type NodeLoad } from './node-load.js';
import { REBALANCE } from './sweep-report.js';

import * as fc from 'fast-check';

function roundTrip<T>(codec: Codec<T>, value: T): T {
  const writer = new ByteWriter(16);
  codec.write(writer, value);
  const reader = new ByteReader(writer.take());
  const read = codec.read(reader);
  reader.end();
  return read;
}

const count = fc.integer({ min: 0, max: 2 ** 40 });
const load: fc.Arbitrary<NodeLoad> = fc.record({
  node: count,
  labels: fc.array(fc.constantFrom('zone=a', 'rack=7'), { maxLength: 2 }),
  hears: fc.uniqueArray(fc.integer({ min: 1, max: 99 })).map((ids) => ids.toSorted((a, b) => a - b)),
  cpu: fc.integer({ min: 0, max: 1_000 }).map((share) => share / 1_000),
  requests: fc.array(fc.nat()),
  splitsOnDisk: fc.boolean(),
  groups: fc.array(
    fc.record({
      group: count,
      canFork: fc.boolean(),
      isShortOfMemory: fc.boolean(),
      writes: count,
      reads: count,
      bytes: count,
    }),
    { maxLength: 5 },
  ),
});

describe('the codecs of the rebalancer', () => {
  test('the load of a node round-trips', async () => {
    await fc.assert(
      fc.property(load, (each) => {
        expect(roundTrip(NODE_LOAD.answer, each)).toEqual(each);
      }),
      { seed: 14 },
    );
  });

  test('questions and reports round-trip', () => {
    for (const question of ['sweep', 'dry-run', 'log'] as const) {
      expect(roundTrip(REBALANCE.question, question)).toBe(question);
    }
    const reports = [{ at: 1, outcome: 'nothing' as const, remark: 'placement is even', moves: [], times: 2 }];
    expect(roundTrip(REBALANCE.answer, reports)).toEqual(reports);
  });
});
