import { Role } from '@flotilla/raft-core';
import { describe, expect, test } from 'vitest';
import { electionSafety } from '../../src/invariants/election-rules.js';
import { conf, SyntheticCluster } from '../../test/synthetic-cluster.js';

const cluster = (): SyntheticCluster => new SyntheticCluster(electionSafety()).opened();
const vote = (node: number, term: number, to: number) => (c: SyntheticCluster) =>
  c.writes(node, { hardState: { term, vote: to, commit: 0 } });
const leads = (c: SyntheticCluster, node: number, term: number): SyntheticCluster =>
  c.role(node, Role.Candidate, term, { vote: node }).role(node, Role.Leader, term, { vote: node, leader: node });

describe('election safety', () => {
  test('accepts one leader per term', () => {
    expect(() => cluster().elects(1, 2).elects(2, 3).elects(1, 4)).not.toThrow();
  });

  test('detects two leaders in one term', () => {
    const c = cluster().elects(1, 2, [2]);
    vote(2, 2, 3)(c);
    vote(3, 2, 3)(c);
    expect(() => leads(c, 3, 2)).toThrow(
      /^election-safety: group 1 on n3 .* was elected, but so was the replica on n1/,
    );
  });

  test('detects a node that leads the same term again after a restart', () => {
    const c = cluster().elects(1, 2).restarts(1);
    expect(() => leads(c, 1, 2)).toThrow(
      /^election-safety: .*life 2.* but so was the replica on n1 \(node 1, life 1\)/,
    );
  });

  test('detects a leader without the votes of a majority', () => {
    const c = cluster();
    vote(1, 2, 1)(c);
    expect(() => leads(c, 1, 2)).toThrow(/^election-safety: .* only 1 of 1 2 3 have voted for it durably/);
  });

  test('a vote counts once it is on disk, or if the voter has stored a later term since', () => {
    const c = cluster();
    c.hands(1, { hardState: { term: 2, vote: 1, commit: 0 } });
    vote(2, 2, 1)(c);
    expect(() => leads(c, 1, 2)).toThrow(/^election-safety: .* only 2 of 1 2 3/);
    const late = cluster();
    vote(2, 3, 0)(late);
    vote(1, 2, 1)(late);
    expect(() => leads(late, 1, 2)).not.toThrow();
  });

  test('counts the vote of a computer that was wiped afterwards', () => {
    const c = cluster();
    vote(2, 2, 1)(c);
    vote(1, 2, 1)(c);
    c.ends(2, 'wiped');
    expect(() => leads(c, 1, 2)).not.toThrow();
  });

  test('a joint configuration needs a majority of both halves', () => {
    const joint = conf([1, 2, 3], { votersOutgoing: [3, 4, 5] });
    const c = new SyntheticCluster(electionSafety(), [1, 2, 3, 4, 5]);
    for (const node of [1, 2, 3, 4, 5]) c.starts(node).opens(node, { configuration: joint });
    vote(1, 2, 1)(c);
    vote(2, 2, 1)(c);
    expect(() => leads(c, 1, 2)).toThrow(/^election-safety: .* only none of 3 4 5/);
  });
});
