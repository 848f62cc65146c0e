import { MessageType, Role } from '@flotilla/raft-core';
import { describe, expect, test } from 'vitest';
import { oneVoteATerm } from '../../src/invariants/election-rules.js';
import { SyntheticCluster } from '../../test/synthetic-cluster.js';

const cluster = (): SyntheticCluster => new SyntheticCluster(oneVoteATerm()).opened();
const votes = (c: SyntheticCluster, node: number, to: number, term: number, reject = false): SyntheticCluster =>
  c.leaves(node, { type: MessageType.VoteResp, to, term, reject });

describe('one vote per term, as sent on the wire', () => {
  test('accepts a repeated vote, rejections, pre-votes, and a new vote in a new term', () => {
    const c = votes(votes(cluster(), 2, 1, 2), 2, 1, 2);
    c.leaves(2, { type: MessageType.PreVoteResp, to: 3, term: 2 });
    expect(() => votes(votes(votes(c, 2, 3, 2, true), 2, 3, 3), 3, 1, 3)).not.toThrow();
  });

  test('detects votes for two candidates in one term', () => {
    const c = votes(cluster(), 2, 1, 2);
    expect(() => votes(c, 2, 3, 2)).toThrow(/^one-vote-a-term: .* votes in term 2 for 3, and has voted for 1/);
  });

  test('detects a vote that is forgotten at a restart', () => {
    const c = votes(cluster(), 2, 1, 2).restarts(2);
    expect(() => votes(c, 2, 3, 2)).toThrow(/^one-vote-a-term: /);
  });

  test('counts a vote request as the candidate’s own vote', () => {
    const c = cluster().leaves(1, { type: MessageType.Vote, to: 2, term: 2 });
    expect(() => votes(c, 1, 3, 2)).toThrow(/^one-vote-a-term: .* for 3, and has voted for 1/);
  });

  describe('after a start from an old copy of the disk', () => {
    const campaign = (): SyntheticCluster => cluster().leaves(1, { type: MessageType.Vote, to: 2, term: 2 });
    const putBack = (c: SyntheticCluster): SyntheticCluster => c.ends(1, 'put-back').starts(1).opens(1);

    test('accepts that a campaign is forgotten in which no peer has voted, but not at an ordinary restart', () => {
      expect(() => votes(putBack(campaign()), 1, 3, 2)).not.toThrow();
      expect(() => votes(campaign().restarts(1), 1, 3, 2)).toThrow(/^one-vote-a-term: /);
    });

    test('detects a forgotten vote for a peer, and a forgotten campaign in which a peer has voted', () => {
      expect(() => votes(putBack(votes(cluster(), 1, 2, 2)), 1, 3, 2)).toThrow(/^one-vote-a-term: /);
      expect(() => votes(putBack(votes(campaign(), 2, 1, 2)), 1, 3, 2)).toThrow(/^one-vote-a-term: /);
    });

    test('accepts a campaign in the term of a forgotten vote for a peer, but not its victory', () => {
      const request = { type: MessageType.Vote, to: 3, term: 2 };
      const c = putBack(votes(cluster(), 1, 2, 2)).role(1, Role.Candidate, 2, { vote: 1 });
      expect(() => c.leaves(1, request)).not.toThrow();
      expect(() => c.role(1, Role.Leader, 2, { vote: 1, leader: 1 })).toThrow(/^one-vote-a-term: /);
      expect(() => votes(cluster(), 1, 2, 2).restarts(1).leaves(1, request)).toThrow(/^one-vote-a-term: /);
    });
  });
});
