import { EMPTY_TOPOLOGY, type NodeInfo, withNode } from '@flotilla/routing';
import { expect, test } from 'vitest';
import { levelOutlook } from './cluster-level.js';

function topologyOf(...nodes: Partial<NodeInfo>[]) {
  const common = { name: undefined, addresses: [], state: 'active' as const, voter: true, spkiPins: [] };
  return nodes.reduce(
    (topology, node, at) =>
      withNode(topology, {
        id: at + 1,
        incarnation: String(at + 1).repeat(16),
        versions: { min: 1, max: 1 },
        ...common,
        ...node,
      }),
    EMPTY_TOPOLOGY,
  );
}

test('all members must understand a level; one that is not connected holds it back, and so does one that is being drained', () => {
  const topology = topologyOf({}, {}, {}, { state: 'draining' });
  const outlook = (levels: Record<number, number>) => levelOutlook(topology, 3, (node) => levels[node]);
  expect(outlook({ 1: 3, 2: 3, 3: 4, 4: 3 })).toEqual({ level: 3, heldBackBy: [] });
  expect(outlook({ 1: 3, 2: 2, 3: 3, 4: 3 })).toEqual({ level: 2, heldBackBy: [2] });
  expect(outlook({ 1: 3, 2: 2, 3: 3 })).toEqual({ level: 1, heldBackBy: [2, 4] });
});

test('nodes that were taken out do not count, and those that never vote only while they are connected', () => {
  const topology = topologyOf({}, { state: 'decommissioned' }, { state: 'learner', voter: false });
  expect(levelOutlook(topology, 2, (node) => (node === 1 ? 2 : undefined))).toEqual({ level: 2, heldBackBy: [] });
  expect(levelOutlook(topology, 2, (node) => (node === 1 ? 2 : 1))).toEqual({ level: 1, heldBackBy: [3] });
});
