import { EMPTY_ROUTING_TABLE, EMPTY_TOPOLOGY } from '@flotilla/routing/internal';
import { expect, test } from 'vitest';
import type { ClusterMap } from './cluster-map.js';
import { applyMapChanges, encodeMapChanges, summaryOfMap } from './map-changes.js';

const KNOWN: ClusterMap = {
  nodeId: 1,
  clusterId: 'a'.repeat(32),
  routing: { ...EMPTY_ROUTING_TABLE, version: 5 },
  topology: EMPTY_TOPOLOGY,
  leaders: [{ group: 1, node: 2 }],
  generations: [{ group: 1, generation: 7 }],
};
const changesTo = (map: Partial<ClusterMap>) => encodeMapChanges({ ...KNOWN, ...map }, summaryOfMap(KNOWN));

test.each<Partial<ClusterMap>>([
  { nodeId: 2 },
  { leaders: [{ group: 1, node: 3 }] },
  { generations: [] },
  { topology: { ...EMPTY_TOPOLOGY, version: 1 } },
])('a client gets what has changed, and not the routing table that it has: %j', (change) => {
  expect(applyMapChanges(changesTo(change), KNOWN)).toEqual({ ...KNOWN, ...change });
  expect(changesTo(change).length).toBeLessThan(50);
});

test('a table is sent if it is newer, or of another cluster', () => {
  const versionAfter = (version: number, clusterId = KNOWN.clusterId) =>
    applyMapChanges(changesTo({ clusterId, routing: { ...KNOWN.routing, version } }), KNOWN).routing.version;
  expect([versionAfter(6), versionAfter(4), versionAfter(4, 'b'.repeat(32))]).toEqual([6, 5, 4]);
});
