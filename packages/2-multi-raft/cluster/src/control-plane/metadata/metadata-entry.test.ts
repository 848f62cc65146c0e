import { toHex } from '@flotilla/bytes/internal';
import { EMPTY_TOPOLOGY, initialRoutingTable, type NodeInfo, withNode } from '@flotilla/routing/internal';
import { describe, expect, test } from 'vitest';
import type { ClusterChange } from './cluster-change.js';
import { decodeMetadataEntry, encodeMetadataEntry, type MetadataEntry } from './metadata-entry.js';

import * as fc from 'fast-check';

const hex = (bytes: number) => fc.uint8Array({ minLength: bytes, maxLength: bytes }).map(toHex);
const id = fc.integer({ min: 1, max: 2 ** 40 });
const ids = fc.uniqueArray(id, { maxLength: 6 }).map((list) => list.toSorted((a, b) => a - b));
const index = fc.nat({ max: Number.MAX_SAFE_INTEGER });

const request = fc.record({
  id: fc.nat(),
  name: fc.option(fc.string({ minLength: 1, maxLength: 20 }), { nil: undefined }),
  incarnation: hex(8),
  voter: fc.boolean(),
  versions: fc.record({ min: fc.nat({ max: 0xffff }), max: fc.nat({ max: 0xffff }) }),
  addresses: fc.array(fc.string({ maxLength: 40 }), { maxLength: 4 }),
  spkiPins: fc.array(hex(32), { maxLength: 2 }),
});

const change: fc.Arbitrary<ClusterChange> = fc.oneof(
  fc
    .record({ kind: fc.constant('admit' as const), request, learnerOf: ids })
    .map((each) => ({ kind: 'topology' as const, change: each })),
  fc
    .record({ kind: fc.constant('activate' as const), node: id, incarnation: hex(8) })
    .map((each) => ({ kind: 'topology' as const, change: each })),
  fc
    .record({ kind: fc.constant('reserve' as const), node: fc.nat() })
    .map((each) => ({ kind: 'topology' as const, change: each })),
  fc
    .record({ kind: fc.constant('drain' as const), node: id, replacement: fc.nat(), reachable: ids })
    .map((each) => ({ kind: 'topology' as const, change: each })),
  fc
    .record({ kind: fc.constant('decommission' as const), node: id })
    .map((each) => ({ kind: 'topology' as const, change: each })),
  fc
    .record({
      kind: fc.constant('pin' as const),
      node: id,
      add: fc.array(hex(32), { maxLength: 2 }),
      remove: fc.array(hex(32), { maxLength: 2 }),
    })
    .map((each) => ({ kind: 'topology' as const, change: each })),
  fc
    .record({ kind: fc.constant('move-vshard' as const), vshard: fc.nat({ max: 1023 }), group: id })
    .map((each) => ({ kind: 'routing' as const, change: each })),
  fc
    .record({ group: fc.nat(), incarnation: index, confIndex: index, voters: ids, learners: ids })
    .map((membership) => ({ kind: 'membership' as const, membership })),
);

const node: NodeInfo = {
  id: 1,
  name: 'one',
  addresses: ['mem://a:1'],
  state: 'active',
  incarnation: '0123456789abcdef',
  voter: true,
  versions: { min: 1, max: 1 },
  spkiPins: [],
};

const entry: fc.Arbitrary<MetadataEntry> = fc.oneof(
  change,
  fc.record({ kind: fc.constant('epoch-bump' as const), node: id }),
  fc.record({ kind: fc.constant('level' as const), level: fc.nat(), nodes: fc.nat() }),
  fc.record({
    kind: fc.constant('departure' as const),
    node: id,
    topologyVersion: index,
    targets: fc.array(fc.record({ group: fc.nat(), voters: ids, learners: ids }), { maxLength: 4 }),
  }),
  fc.record({
    kind: fc.constant('placement' as const),
    topologyVersion: index,
    routingVersion: index,
    targets: fc.array(fc.record({ group: fc.nat(), voters: ids, learners: ids }), { maxLength: 4 }),
    kept: id,
  }),
  fc.record({
    kind: fc.constant('replication-factor' as const),
    replicationFactor: fc.nat(),
    topologyVersion: index,
    routingVersion: index,
    targets: fc.array(fc.record({ group: fc.nat(), voters: ids, learners: ids }), { maxLength: 4 }),
  }),
  fc.record({
    kind: fc.constant('repair-begin' as const),
    topologyVersion: index,
    routingVersion: index,
    targets: fc.array(fc.record({ group: fc.nat(), voters: ids, learners: ids }), { maxLength: 4 }),
    lostNodes: ids,
    repairs: fc.array(
      fc.record({
        group: id,
        node: id,
        learners: ids,
        source: fc.constantFrom('replica', 'parent', 'none'),
        index,
        term: index,
      }),
      { maxLength: 4 },
    ),
  }),
  fc.record({ kind: fc.constant('admit-empty' as const), request }),
  fc.record({ kind: fc.constant('repair-end' as const), group: id, index }),
  fc.record({ kind: fc.constant('user' as const), command: fc.uint8Array({ maxLength: 50 }) }),
  fc.record({ kind: fc.constant('batch' as const), changes: fc.array(change, { maxLength: 5 }) }),
  hex(16).map((clusterId) => ({
    kind: 'found' as const,
    clusterId,
    replicationFactor: 3,
    topology: withNode(EMPTY_TOPOLOGY, node),
    routing: initialRoutingTable({ nodes: [1], dataGroups: 2, replicationFactor: 3 }),
  })),
);

describe('commands of group 0', () => {
  test('every entry round-trips', async () => {
    await fc.assert(
      fc.property(entry, (each) => {
        expect(decodeMetadataEntry(encodeMetadataEntry(each))).toEqual(each);
      }),
    );
  });

  test('arbitrary bytes fail with a typed error', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
        try {
          decodeMetadataEntry(bytes);
        } catch (error) {
          expect(error).toMatchObject({
            name: 'FlotillaError',
            code: expect.stringMatching(/^(MalformedFrame|IncompatibleVersion)$/),
          });
        }
      }),
    );
  });

  test('a truncated command, or one with trailing bytes, is refused', async () => {
    await fc.assert(
      fc.property(entry, fc.nat(), (each, cut) => {
        const bytes = encodeMetadataEntry(each);
        expect(() => decodeMetadataEntry(bytes.subarray(0, cut % bytes.length))).toThrow(/MalformedFrame/);
        expect(() => decodeMetadataEntry(new Uint8Array([...bytes, 0]))).toThrow(/MalformedFrame/);
      }),
    );
  });

  test('a command of a later format version is refused', () => {
    const bytes = encodeMetadataEntry({ kind: 'epoch-bump', node: 1 });
    bytes[0] = 99;
    expect(() => decodeMetadataEntry(bytes)).toThrow(/IncompatibleVersion/);
  });

  test('release 0.1 reads a level entry as a harmless report of an unknown group', () => {
    const [version, kind, ...rest] = encodeMetadataEntry({ kind: 'level', level: 2, nodes: 3 });
    const group = [0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x08];
    expect([version, kind]).toEqual([1, 3]);
    expect(rest).toEqual([...group, 2, 3, 0, 0]);
  });

  test('entries that need cluster level 2 have format version 2', () => {
    expect(encodeMetadataEntry({ kind: 'departure', node: 1, topologyVersion: 1, targets: [] })[0]).toBe(2);
    const seen = { topologyVersion: 1, routingVersion: 1 };
    expect(encodeMetadataEntry({ kind: 'placement', ...seen, targets: [], kept: 0 })[0]).toBe(2);
  });

  test('the bytes of a replication factor are stable', () => {
    const targets = [{ group: 1, voters: [2, 4], learners: [] }];
    const seen = { topologyVersion: 6, routingVersion: 7 };
    const bytes = encodeMetadataEntry({ kind: 'replication-factor', replicationFactor: 2, ...seen, targets });
    expect([...bytes]).toEqual([3, 13, 2, 6, 7, 1, 1, 2, 2, 4, 0]);
  });

  test('the bytes of an admission without replicas are stable', () => {
    const versions = { min: 1, max: 1 };
    const request = {
      id: 4,
      name: 'n',
      addresses: [],
      incarnation: '07'.repeat(8),
      voter: true,
      versions,
      spkiPins: [],
    };
    const bytes = encodeMetadataEntry({ kind: 'admit-empty', request });
    expect([...bytes]).toEqual([3, 16, 4, 1, 110, 7, 7, 7, 7, 7, 7, 7, 7, 1, 1, 0, 1, 0, 0, 0]);
  });

  test('the bytes of a repair are stable', () => {
    const repairs = [{ group: 1, node: 2, learners: [3], source: 'parent' as const, index: 8, term: 9 }];
    const seen = { topologyVersion: 6, routingVersion: 7 };
    const begin = encodeMetadataEntry({ kind: 'repair-begin', ...seen, targets: [], lostNodes: [4, 5], repairs });
    expect([...begin]).toEqual([3, 14, 6, 7, 0, 2, 4, 5, 1, 1, 2, 1, 3, 1, 8, 9]);
    expect([...encodeMetadataEntry({ kind: 'repair-end', group: 1, index: 8 })]).toEqual([3, 15, 1, 8]);
  });

  test('a batch may contain neither batches nor user commands', () => {
    const user = encodeMetadataEntry({ kind: 'user', command: new Uint8Array([1]) });
    const batch = encodeMetadataEntry({ kind: 'batch', changes: [] });
    const nested = new Uint8Array([batch[0] ?? 0, batch[1] ?? 0, 1, ...user.subarray(1)]);
    expect(() => decodeMetadataEntry(nested)).toThrow(/MalformedFrame/);
  });
});
