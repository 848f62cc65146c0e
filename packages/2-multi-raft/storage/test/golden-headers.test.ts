// The bytes that earlier releases store. Never change them: a new version of a format gets a new row.
import { fromHex, toHex } from '@flotilla/bytes/internal';
import { expect, test } from 'vitest';
import { decodeCatalog, encodeCatalog } from '../src/catalog/catalog-format.js';
import { decodeSegmentHeader, encodeSegmentHeader, type SegmentHeader } from '../src/segmented-log/segment-header.js';
import {
  decodeProgress,
  decodeSnapshotHeader,
  encodeProgress,
  encodeSnapshotHeader,
} from '../src/snapshots/snapshot-format.js';

function row<T>(
  name: string,
  value: T,
  write: (value: T) => Uint8Array,
  read: (bytes: Uint8Array, path: string) => unknown,
  hex: string,
) {
  return { name, value, hex, write: () => write(value), read: (bytes: Uint8Array) => read(bytes, 'path') };
}
function segment(header: SegmentHeader, hex: string) {
  const value = { logId: '07'.repeat(16), capacityBytes: 8192, header };
  const write = (): Uint8Array => encodeSegmentHeader(fromHex(value.logId), value.capacityBytes, header);
  return row(`the header of a ${header.state} segment`, value, write, decodeSegmentHeader, hex);
}

const compacted = {
  first: 2,
  last: 3,
  generation: 4,
  lastSequence: 5,
  contentBytes: 6,
  batches: 7,
  headersChecksum: 8,
};
const confState = { voters: [1, 2], learners: [4], votersOutgoing: [1, 3], learnersNext: [3], autoLeave: true };
const catalog = { generation: 2, record: new Map([['name', Uint8Array.of(1, 2)]]) };
const progress = { turn: 2, size: 300, checksum: 9, isComplete: true };

/** `hex` abbreviates long runs of one byte: `[00*400]`. */
const GOLDEN = [
  segment({ state: 'free' }, '464c4f545345474d01000000fb56c896[07*16]000000000020[00*470]c559c952'),
  segment(
    { state: 'log', first: 3, last: 3 },
    '464c4f545345474d01000000fb56c896[07*16]010000000020000000000000030000000000000003[00*455]5f8cba96',
  ),
  segment(
    { state: 'compacted', ...compacted },
    '464c4f545345474d01000000fb56c896[07*16]02000000002000000000000002000000000000000300000000000000040000' +
      '000000000005000000000000000600000000000000070000000000000008[00*415]1e4639e0',
  ),
  row(
    'a catalog',
    catalog,
    ({ generation, record }) => encodeCatalog(generation, record),
    decodeCatalog,
    '464c4f544341544c01000000d60eff7b02000000000000000900000000000000f290f9209ce15b3c01046e616d65020102',
  ),
  row(
    'a snapshot header',
    { group: 7, index: 300, term: 4, confState },
    encodeSnapshotHeader,
    decodeSnapshotHeader,
    '464c4f54534e4150010000001af2889b000200000f00000007ac02040201020104020103010301[00*469]83e134df',
  ),
  row(
    'the progress of a snapshot',
    progress,
    encodeProgress,
    decodeProgress,
    '50524f470100000002000000000000002c0100000000000009[00*483]4552798a',
  ),
];

const expand = (hex: string): string =>
  hex.replaceAll(/\[(..)\*(\d+)\]/g, (_, byte: string, count: string) => byte.repeat(Number(count)));

test.each(GOLDEN)('$name is written and read as in earlier releases', ({ value, hex, write, read }) => {
  expect(toHex(write())).toBe(expand(hex));
  expect(read(fromHex(expand(hex)))).toEqual(value);
});
