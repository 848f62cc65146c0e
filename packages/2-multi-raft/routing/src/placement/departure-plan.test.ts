import { describe, expect, test } from 'vitest';
import { planReturn } from '../internal.js';
import { nodeOf, tableOf } from '../../test/sample-cluster.js';

describe('cancelling a drain', () => {
  const present = tableOf({ 0: [[1, 2, 3]], 1: [[1, 2, 3], [4]], 2: [[1, 2, 4]], 3: [[1, 2, 3]] });
  const targets = tableOf({ 0: [[1, 2]], 1: [[1, 2, 4]], 2: [[1, 2, 4]], 3: [[1, 2, 3]] }).groups;

  test('the node keeps its remaining replicas, and their replacements are dropped', () => {
    expect(planReturn({ targets, table: present, node: nodeOf(3), replicationFactor: 3 })).toEqual([
      { group: 0, voters: [1, 2, 3], learners: [] },
      { group: 1, voters: [1, 2, 3], learners: [] },
    ]);
  });

  test('a non-voting node keeps its learner replicas', () => {
    const learner = nodeOf(4, { voter: false, state: 'learner' });
    expect(planReturn({ targets, table: present, node: learner, replicationFactor: 3 })).toEqual([
      { group: 1, voters: [1, 2, 4], learners: [4] },
    ]);
  });
});
