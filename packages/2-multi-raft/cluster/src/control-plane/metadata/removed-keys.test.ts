import type { NodeInfo } from '@flotilla/routing';
import { expect, test } from 'vitest';
import { applyMetadata } from './apply-metadata.js';
import type { MetadataEntry, RemovalStep } from './metadata-entry.js';
import { EMPTY_METADATA, type MetadataState } from './metadata-state.js';
import { rejoinEntry, revokingEntry } from './removed-keys.js';

const [OWN, SHARED] = ['0a'.repeat(32), '0b'.repeat(32)];

/** Node 1 stays, and node 2 is to leave. */
function clusterWith(pinsOfFirst: readonly string[], level = 12): MetadataState {
  const common = {
    name: undefined,
    addresses: [],
    state: 'active',
    voter: true,
    versions: { min: 1, max: 1 },
  } as const;
  const nodes = [pinsOfFirst, [OWN, SHARED]].map((spkiPins, at): [number, NodeInfo] => {
    const id = at + 1;
    return [id, { ...common, id, incarnation: String(id).repeat(16), spkiPins }];
  });
  const topology = { version: 1, lastNodeId: 2, nodes: new Map(nodes) };
  return { ...EMPTY_METADATA, index: 1, level, clusterId: 'cd'.repeat(16), topology };
}

type Step = (state: MetadataState) => MetadataEntry | undefined;

function after(first: MetadataState, ...steps: Step[]): MetadataState {
  return steps.reduce((before, step) => {
    const entry = step(before);
    if (entry === undefined) return before;
    const { state, result } = applyMetadata(before, entry, { index: before.index + 1, term: 1 });
    if (result instanceof Error) throw result;
    return state;
  }, first);
}

const seen = ({ topology, routing }: MetadataState) => {
  return { topologyVersion: topology.version, routingVersion: routing.version, targets: [] };
};
const depart = (state: MetadataState): RemovalStep => {
  return { ...seen(state), kind: 'gradual-departure', node: 2, replacement: 0 };
};
const remove: Step = (state) => revokingEntry(state, depart(state));
const repair: Step = (state) =>
  revokingEntry(state, { ...seen(state), kind: 'repair-begin', lostNodes: [2], repairs: [] });
const keep: Step = (state) => ({ ...seen(state), kind: 'placement', kept: 2 });
const leave: Step = () => ({ kind: 'topology', change: { kind: 'decommission', node: 2 } });
const rejoins: Step = (state) => rejoinEntry(state, 2, true);
const staysAway: Step = (state) => rejoinEntry(state, 2, false);

test.each<[string, Step[], string[]]>([
  ['a removal revokes the keys that no member shares', [remove, leave], [OWN]],
  ['so does a repair', [repair], [OWN]],
  ['a departure that no operator has asked for revokes nothing', [depart, leave], []],
  ['a removal that was called off revokes nothing later', [remove, keep, depart, leave], []],
  ['a node that rejoins keeps its keys', [rejoins, remove, leave], []],
  ['also if it says so only during its removal', [remove, rejoins, leave], []],
  ['also in a repair', [rejoins, repair], []],
  ['but not once it has dropped that setting', [rejoins, staysAway, remove, leave], [OWN]],
])('%s', (_, steps, revoked) => {
  const { access, keyMarks } = after(clusterWith([SHARED]), ...steps);
  expect([[...access.certificates], keyMarks.size]).toEqual([revoked, 0]);
});

test('a node needs its key until it has handed over its replicas', () => {
  expect(after(clusterWith([SHARED]), remove).access.certificates.size).toBe(0);
});

test('nothing is revoked while a member has no key on record, since it may share one', () => {
  expect(after(clusterWith([]), remove, leave).access.certificates.size).toBe(0);
});

test('below level 12, the log gets only entries that 0.11 reads', () => {
  const state = clusterWith([SHARED], 11);
  expect([remove(state), rejoins(state)]).toEqual([depart(state), undefined]);
});
