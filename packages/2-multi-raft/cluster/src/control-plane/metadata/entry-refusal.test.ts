import { EMPTY_TOPOLOGY, initialRoutingTable, type NodeInfo, withNode } from '@flotilla/routing/internal';
import { describe, expect, test } from 'vitest';
import { applyMetadata } from './apply-metadata.js';
import type { ClusterChange } from './cluster-change.js';
import { entryRefusal, NODE_ID_MAX } from './entry-refusal.js';
import { decodeMetadataEntry, encodeMetadataEntry, type MetadataEntry } from './metadata-entry.js';
import { decodeMetadataState, EMPTY_METADATA, encodeMetadataState } from './metadata-state.js';

import * as fc from 'fast-check';

const moved: ClusterChange = { kind: 'routing', change: { kind: 'move-vshard', vshard: 5, group: 2 } };
const reserved = (node: number): ClusterChange => ({ kind: 'topology', change: { kind: 'reserve', node } });

describe('validation before the log of group 0', () => {
  test.each<[string, MetadataEntry, RegExp]>([
    ['refuses to move a vShard without its keys', moved, /vShard 5 cannot move alone/],
    [
      'refuses to move a vShard without its keys, in a batch',
      { kind: 'batch', changes: [reserved(3), moved] },
      /vShard 5 cannot move alone/,
    ],
    [
      'refuses a node id that leaves no room for later ids',
      reserved(Number.MAX_SAFE_INTEGER),
      /leaves no ids for later nodes/,
    ],
    [
      'refuses a cluster level that this release does not know',
      { kind: 'level', level: 99, nodes: 1 },
      /Upgrade this node/,
    ],
  ])('%s', (_, entry, reason) => {
    expect(entryRefusal(entry)?.message).toMatch(reason);
  });

  test('accepts all other entries', () => {
    expect(entryRefusal(reserved(NODE_ID_MAX))).toBeUndefined();
    expect(entryRefusal({ kind: 'epoch-bump', node: 1 })).toBeUndefined();
    expect(entryRefusal({ kind: 'batch', changes: [reserved(3)] })).toBeUndefined();
  });
});

const founder: NodeInfo = {
  id: 1,
  name: undefined,
  addresses: ['mem://n1:1'],
  state: 'active',
  incarnation: '1'.repeat(16),
  voter: true,
  versions: { min: 1, max: 1 },
  spkiPins: [],
};
const found: MetadataEntry = {
  kind: 'found',
  clusterId: '00'.repeat(16),
  replicationFactor: 3,
  topology: withNode(EMPTY_TOPOLOGY, founder),
  routing: initialRoutingTable({ nodes: [1], dataGroups: 2, replicationFactor: 3 }),
};

const MAX = Number.MAX_SAFE_INTEGER;
const id = fc.oneof(fc.nat(6), fc.constantFrom(2 ** 32, MAX - 1, MAX));
const ids = fc.array(id, { maxLength: 4 });
const number = fc.oneof(fc.nat(5), fc.constant(MAX));
const incarnation = fc.integer({ min: 1, max: 6 }).map((digit) => String(digit).repeat(16));
const pins = fc.array(fc.constantFrom('11'.repeat(32), '22'.repeat(32)), { maxLength: 9 });
const request = fc.record({
  id,
  name: fc.option(fc.string({ minLength: 1, maxLength: 70 }), { nil: undefined }),
  incarnation,
  voter: fc.boolean(),
  versions: fc.record({ min: fc.nat(2), max: fc.nat(2) }),
  addresses: fc.array(fc.oneof(fc.constantFrom('mem://a:1', 'mem://b:1', 'ws://0.0.0.0:1'), fc.string()), {
    maxLength: 3,
  }),
  spkiPins: pins,
});
const kind = <K extends string>(name: K) => fc.constant(name);
const topologyChange = fc.oneof(
  fc.record({ kind: kind('admit'), request, learnerOf: ids }),
  fc.record({ kind: kind('activate'), node: id, incarnation }),
  fc.record({ kind: kind('reserve'), node: id }),
  fc.record({ kind: kind('drain'), node: id, replacement: id, reachable: ids }),
  fc.record({ kind: kind('decommission'), node: id }),
  fc.record({ kind: kind('pin'), node: id, add: pins, remove: pins }),
);
const change: fc.Arbitrary<ClusterChange> = fc.oneof(
  { weight: 4, arbitrary: topologyChange.map((each) => ({ kind: 'topology' as const, change: each })) },
  fc
    .record({ group: fc.nat(3), incarnation: number, confIndex: number, voters: ids, learners: ids })
    .map((membership) => ({ kind: 'membership' as const, membership })),
);
const entry: fc.Arbitrary<MetadataEntry> = fc.oneof(
  { weight: 8, arbitrary: change },
  fc.record({ kind: kind('level'), level: number, nodes: number }),
  fc.record({ kind: kind('epoch-bump'), node: id }),
  fc.record({
    kind: kind('departure'),
    node: id,
    topologyVersion: fc.nat(12),
    targets: fc.array(fc.record({ group: fc.nat(3), voters: ids, learners: ids }), { maxLength: 3 }),
  }),
  fc.record({
    kind: kind('placement'),
    topologyVersion: fc.nat(12),
    routingVersion: fc.nat(5),
    targets: fc.array(fc.record({ group: fc.nat(3), voters: ids, learners: ids }), { maxLength: 3 }),
    kept: id,
  }),
  fc.record({ kind: kind('batch'), changes: fc.array(change, { maxLength: 4 }) }),
);

test('every accepted entry can be applied, and the resulting state round-trips', async () => {
  await fc.assert(
    fc.property(fc.array(entry, { maxLength: 20 }), (entries) => {
      let state = EMPTY_METADATA;
      for (const [place, each] of [found, ...entries].entries()) {
        if (entryRefusal(each) !== undefined) continue;
        const read = decodeMetadataEntry(encodeMetadataEntry(each));
        state = applyMetadata(state, read, { index: place + 1, term: 1 }).state;
      }
      expect(decodeMetadataState(encodeMetadataState(state))).toEqual(state);
    }),
    { numRuns: 300 },
  );
});
