import { describe, expect, test } from 'vitest';
import { planReplicaMoves, type ReplicaPlanInput } from '../internal.js';
import { nodeOf, tableOf, topologyOf } from '../../test/sample-cluster.js';

type Groups = Parameters<typeof tableOf>[0];

/** The plan for six nodes, of which the last is draining, as `reason group from>to`. */
function planned(groups: Groups, targets: Groups, fields: Partial<ReplicaPlanInput> = {}): string[] {
  const { dead = new Set<number>() } = fields;
  return planReplicaMoves({
    topology: topologyOf(1, 2, 3, 4, 5, nodeOf(6, { state: 'draining' })),
    table: tableOf(groups),
    targets: tableOf({ ...groups, ...targets }).groups,
    replicationFactor: 3,
    reachable: new Set([1, 2, 3, 4, 5, 6].filter((node) => !dead.has(node))),
    dead,
    sizes: new Map(),
    movingMax: 1,
    ...fields,
  }).map(({ reason, group, from, to }) => `${reason} ${group} ${from}>${to}`);
}

const stuckOn = (node: number) => ({ stopped: new Map([[1, new Map([[node, 'stuck' as const]])]]) });

describe('a move whose new replica is stuck is cancelled, whatever the limit', () => {
  test.each<[string, voters: number[], dead: number[], kept: number]>([
    ['for balance', [1, 2, 3], [], 3],
    ['for a repair', [1, 2, 3], [3], 3],
    ['for a removal', [1, 2, 6], [], 6],
    ['for a further voter', [1, 2], [], 0],
  ])('%s', (_, voters, dead, kept) => {
    const fields = { ...stuckOn(4), dead: new Set(dead), movingMax: 0 };
    expect(planned({ 1: [voters] }, { 1: [[1, 2, 4]] }, fields)).toEqual([`cancelled 1 4>${kept}`]);
  });
});

test('a group goes to another node than the one on which it has failed, or waits', () => {
  const barredFrom = (...nodes: number[]) => ({ dead: new Set([3]), barred: new Map([[1, new Set(nodes)]]) });
  expect(planned({ 1: [[1, 2, 3]] }, {}, barredFrom(4))).toEqual(['repair 1 3>5']);
  expect(planned({ 1: [[1, 2, 3]] }, {}, barredFrom(4, 5))).toEqual([]);
});

test('a voter that never catches up is replaced', () => {
  expect(planned({ 1: [[1, 2, 3]] }, {}, stuckOn(3))).toEqual(['repair 1 3>4']);
});

test('a node that counts as dead loses its replicas and gets none, although it answers', () => {
  const fields = { dead: new Set([3, 4]), reachable: new Set([1, 2, 3, 4, 5]) };
  expect(planned({ 1: [[1, 2, 3]] }, {}, fields)).toEqual(['repair 1 3>5']);
});

test('such a node is the last resort for a voter that is gone, and not for one that comes and goes too', () => {
  const fields = { dead: new Set([3, 4, 5]), reachable: new Set([1, 2, 4]) };
  expect(planned({ 1: [[1, 2, 3]] }, {}, fields)).toEqual(['repair 1 3>4']);
  expect(planned({ 1: [[1, 2, 3]] }, {}, { ...fields, restless: new Set([3]) })).toEqual([]);
  expect(planned({ 1: [[1, 2, 3]] }, { 1: [[1, 2, 4]] }, fields)).toEqual([]);
});

describe('a repair that finds no room', () => {
  const groups: Groups = { 1: [[1, 2, 6]], 2: [[1, 2, 4]], 3: [[1, 2, 3]], 4: [[1, 2, 3]] };
  const dead = new Set([3]);
  const kinds = (moves: string[]) => moves.map((move) => move.split(' ', 2).join(' '));

  test('takes that of a move for balance, and then that of a removal', () => {
    const moves = planned(groups, { 1: [[1, 2, 5]], 2: [[1, 2, 5]] }, { dead, movingMax: 2 });
    expect(kinds(moves)).toEqual(['cancelled 2', 'repair 3', 'cancelled 1', 'repair 4']);
  });

  test('cancels no other repair, and nothing if it could not start anyway', () => {
    expect(planned(groups, { 4: [[1, 2, 5]] }, { dead })).toEqual([]);
    expect(planned(groups, { 2: [[1, 2, 5]], 4: [[1, 2, 5]] }, { dead })).toEqual([]);
    const barred = new Map([3, 4].map((group) => [group, new Set([4, 5])]));
    expect(planned(groups, { 2: [[1, 2, 5]] }, { dead, barred })).toEqual([]);
  });
});

test('nodes in trouble give replicas to emptier ones', () => {
  const moves = planned({ 1: [[1, 2, 3]], 2: [[1, 2, 3]] }, {}, { avoided: new Set([1, 2, 3]) });
  expect(moves).toEqual(['even 1 1>4']);
});

test('a disk has room for a second copy of all replicas that it receives at the same time', () => {
  const groups: Groups = { 1: [[1, 2, 3]], 2: [[1, 2, 3]], 3: [[1, 2, 3]] };
  const replicas = new Map([1, 2, 3].map((group) => [group, new Map([['disk', 20]])]));
  const memory = new Map([
    [1, { quotas: [], replicas }],
    [4, { quotas: [{ quota: 'disk', used: 0, limit: 100 }], replicas: new Map() }],
  ]);
  const fields = { memory, dead: new Set([3, 5]), movingMax: 4 };
  expect(planned(groups, {}, fields)).toEqual(['repair 1 3>4', 'repair 2 3>4']);
  expect(planned({ ...groups, 1: [[1, 2, 4]], 2: [[1, 2, 4]] }, {}, fields)).toEqual(['repair 3 3>4']);
});

test('a disk that has no room for a second copy of its largest replica still takes small ones', () => {
  const replicas = new Map([
    [1, new Map([['disk', 52]])],
    [2, new Map([['disk', 1]])],
  ]);
  const memory = new Map([
    [1, { quotas: [], replicas }],
    [4, { quotas: [{ quota: 'disk', used: 52, limit: 100 }], replicas: new Map([...replicas].slice(0, 1)) }],
  ]);
  const fields = { memory, dead: new Set([3, 5]) };
  expect(planned({ 1: [[1, 2, 4]], 2: [[1, 2, 3]] }, {}, fields)).toEqual(['repair 2 3>4']);
});

test('a voter that comes and goes stays if it is the only one of its zone, and one that is gone does not', () => {
  const labels = new Map(['a', 'b', 'c', 'a', 'b'].map((zone, at) => [at + 1, [`zone=${zone}`]]));
  const fields = { labels, dead: new Set([3]) };
  expect(planned({ 1: [[1, 2, 3]] }, {}, { ...fields, restless: new Set([3]) })).toEqual([]);
  expect(planned({ 1: [[1, 2, 3]] }, {}, { ...fields, avoided: new Set([3]) })).toEqual(['repair 1 3>4']);
});
