import { EMPTY_TOPOLOGY, type NodeInfo, withNode } from '@flotilla/routing/internal';
import { expect, test } from 'vitest';
import { levelSupport } from './cluster-level.js';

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

test('a level needs the support of every member, including disconnected and draining ones', () => {
  const topology = topologyOf({}, {}, {}, { state: 'draining' });
  const outlook = (levels: Record<number, number>) => levelSupport(topology, 13, (node) => levels[node]);
  expect(outlook({ 1: 13, 2: 13, 3: 14, 4: 13 })).toEqual({ level: 13, heldBackBy: [] });
  expect(outlook({ 1: 13, 2: 12, 3: 13, 4: 13 })).toEqual({ level: 12, heldBackBy: [2] });
  expect(outlook({ 1: 13, 2: 12, 3: 13 })).toEqual({ level: 11, heldBackBy: [2, 4] });
});

test('removed nodes do not hold the level back, and non-voting nodes only while connected', () => {
  const topology = topologyOf({}, { state: 'decommissioned' }, { state: 'learner', voter: false });
  expect(levelSupport(topology, 2, (node) => (node === 1 ? 2 : undefined))).toEqual({ level: 2, heldBackBy: [] });
  expect(levelSupport(topology, 2, (node) => (node === 1 ? 2 : 1))).toEqual({ level: 1, heldBackBy: [3] });
});
