import { Prng } from '@flotilla/runtime/virtual';
import { describe, expect, test } from 'vitest';
import { ObservedCluster } from '../observation/observed-cluster.js';
import { ObservedGroup, ObservedComputer } from '../observation/observed-state.js';
import { drawCore, whyNoQuorum } from './core.js';

/** Computers n1, n2, … with nodes 1, 2, …, and a group of the voters given, one configuration after another. */
function observed(
  computers: number,
  ...configurations: readonly (readonly number[] | readonly number[][])[]
): ObservedCluster {
  const cluster = new ObservedCluster();
  for (let id = 1; id <= computers; id++) {
    const computer = new ObservedComputer(`n${id}`);
    computer.nodeId = id;
    cluster.computers.set(computer.name, computer);
  }
  const group = new ObservedGroup(1);
  for (const [at, halves] of configurations.entries()) {
    const [voters = [], votersOutgoing = []] = (Array.isArray(halves[0]) ? halves : [halves]) as number[][];
    const configuration = { voters, votersOutgoing, learners: [], learnersNext: [], autoLeave: false };
    group.configurations.add({ index: at + 1, configuration });
  }
  cluster.groups.set(1, group);
  return cluster;
}

describe('the computers that stay healthy in a liveness run', () => {
  test('has a majority of the voters', () => {
    const cluster = observed(5, [1, 2, 3, 4, 5]);
    expect(whyNoQuorum(cluster, ['n1', 'n3', 'n5'])).toBeUndefined();
    expect(whyNoQuorum(cluster, ['n1', 'n3'])).toBe('group 1 needs a majority of 1 2 3 4 5, and there are 1 3');
  });

  test('has a majority of both halves of a joint configuration', () => {
    const cluster = observed(5, [
      [1, 2, 3],
      [3, 4, 5],
    ]);
    expect(whyNoQuorum(cluster, ['n1', 'n2', 'n3'])).toContain('3 4 5');
    expect(whyNoQuorum(cluster, ['n1', 'n3', 'n4'])).toBeUndefined();
  });

  test('also has a majority of the previous configuration, which some replicas may still use', () => {
    const cluster = observed(4, [1, 2], [1, 2, 3], [1, 2, 4]);
    expect(whyNoQuorum(cluster, ['n1', 'n4'])).toContain('1 2 3');
    expect(whyNoQuorum(cluster, ['n1', 'n2'])).toBeUndefined();
  });

  test('counts a computer by its current node id, and does not count a wiped computer', () => {
    const cluster = observed(3, [1, 2, 3]);
    const wiped = cluster.computers.get('n2');
    if (wiped !== undefined) wiped.nodeId = 7;
    expect(whyNoQuorum(cluster, ['n1', 'n2'])).toContain('there are 1 7');
  });

  test('counts a computer that runs on an old copy of its disk only if all other voters are present', () => {
    const cluster = observed(3, [1, 2, 3]);
    expect(whyNoQuorum(cluster, ['n1', 'n3'], ['n3'])).toBe('group 1 needs a majority of 1 2 3, and there are 1');
    expect(whyNoQuorum(observed(2, [1, 2]), ['n1', 'n2'], ['n2'])).toBeUndefined();
    for (let seed = 0; seed < 20; seed++) {
      const core = drawCore(cluster, ['n1', 'n2', 'n3'], new Prng(seed), ['n3']);
      expect(core?.inside).toEqual(expect.arrayContaining(['n1', 'n2']));
    }
  });

  test('is a random subset with a quorum, or undefined if even all computers lack one', () => {
    const cluster = observed(5, [1, 2, 3, 4, 5]);
    const names = [...cluster.computers.keys()];
    const cores = Array.from({ length: 50 }, (_, seed) => drawCore(cluster, names, new Prng(seed)));
    for (const core of cores) {
      expect(core && whyNoQuorum(cluster, core.inside)).toBeUndefined();
      expect([...(core?.inside ?? []), ...(core?.outside ?? [])].toSorted()).toEqual(names);
    }
    expect(new Set(cores.map((core) => core?.inside.join())).size).toBeGreaterThan(8);
    expect(cores.filter((core) => core?.outside.length === 2).length).toBeGreaterThan(25);
    expect(drawCore(observed(2, [1, 2, 3, 4]), ['n1', 'n2'], new Prng(1))).toBeUndefined();
  });
});
