import { Role } from '@flotilla/raft-core';
import { describe, expect, test } from 'vitest';
import { leaderCompleteness } from '../../src/invariants/replication-rules.js';
import { entry, SyntheticCluster } from '../../test/synthetic-cluster.js';

function cluster(): SyntheticCluster {
  const c = new SyntheticCluster(leaderCompleteness()).opened().elects(1, 2);
  c.proposes(1);
  return c;
}
const leads = (c: SyntheticCluster, node: number, term: number): SyntheticCluster =>
  c.role(node, Role.Leader, term, { vote: node, leader: node });

describe('leader completeness', () => {
  test('accepts a leader that has all committed entries in its log or snapshot', () => {
    const c = cluster().replicates(1).commitsAll(1).snapshots(3, 2);
    expect(() => c.elects(2, 3).elects(3, 4).check()).not.toThrow();
  });

  test('detects a leader that lacks a committed entry', () => {
    const c = cluster().replicates(1, [2]).commitsAll(1, [2]);
    expect(() => leads(c, 3, 3)).toThrow(
      /^leader-completeness: .* lacks the committed entry 2 of term 2: its log ends at 0/,
    );
  });

  test('detects a leader with a different entry at a committed index', () => {
    const c = cluster().replicates(1, [2]).commitsAll(1, [2]).takes(3, entry(1, 1), entry(1, 2));
    expect(() => leads(c, 3, 3)).toThrow(/^leader-completeness: .* it has one of term 1 there/);
  });

  test('detects an old leader that commits an entry that the new leader lacks', () => {
    const c = cluster().replicates(1, [2]);
    leads(c, 3, 3);
    expect(() => c.commits(1, 2)).toThrow(/^leader-completeness: group 1 on n3 .* lacks the committed entry 2/);
  });

  test('accepts a stale leader that lacks entries committed in a later term', () => {
    const c = cluster().elects(2, 3, [3]);
    c.proposes(2);
    expect(() => c.replicates(2, [3]).commitsAll(2, [3]).check()).not.toThrow();
  });
});
