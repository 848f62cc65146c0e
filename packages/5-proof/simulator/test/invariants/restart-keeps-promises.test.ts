import { MessageType } from '@flotilla/raft-core';
import { describe, expect, test } from 'vitest';
import { restartKeepsPromises } from '../../src/invariants/durability-rules.js';
import { SyntheticCluster } from '../../test/synthetic-cluster.js';

/** The second node has voted for the first in term 3 and has acknowledged entries in term 4. */
const cluster = (): SyntheticCluster =>
  new SyntheticCluster(restartKeepsPromises())
    .opened()
    .leaves(2, { type: MessageType.VoteResp, to: 1, term: 3 })
    .leaves(2, { type: MessageType.AppResp, to: 1, term: 4, index: 7 });
const finds = (term: number, vote: number) => (c: SyntheticCluster) => () =>
  c.ends(2, 'power').starts(2, [{ hardState: { term, vote, commit: 0 }, snapshotMark: undefined, entries: [] }]);

describe('a restart keeps what the node promised', () => {
  test('accepts recovering the same term or a later one', () => {
    expect(finds(4, 0)(cluster())).not.toThrow();
    expect(finds(5, 3)(cluster())).not.toThrow();
  });

  test('detects a forgotten term', () => {
    expect(finds(3, 1)(cluster())).toThrow(
      /^restart-keeps-promises: life 2 of n2 finds term 3, .* and the node took part in term 4/,
    );
  });

  test('detects a forgotten or changed vote', () => {
    const voted = (): SyntheticCluster =>
      new SyntheticCluster(restartKeepsPromises()).opened().leaves(2, { type: MessageType.VoteResp, to: 1, term: 3 });
    expect(finds(3, 1)(voted())).not.toThrow();
    expect(finds(3, 0)(voted())).toThrow(/^restart-keeps-promises: .* and the node voted for 1 in that term/);
  });

  test('counts a vote request as the candidate’s own vote', () => {
    const c = new SyntheticCluster(restartKeepsPromises())
      .opened()
      .leaves(2, { type: MessageType.Vote, to: 1, term: 3 });
    expect(finds(2, 0)(c)).toThrow(/^restart-keeps-promises: .* took part in term 3/);
  });

  test('the promises of a dropped replica still hold', () => {
    const dropped = cluster();
    dropped.observe({ kind: 'group-dropped', replica: dropped.id(2) });
    expect(finds(1, 0)(dropped)).toThrow(/took part in term 4/);
  });

  test('a rejected vote is not a promise, and a wiped computer has no promises', () => {
    const refused = new SyntheticCluster(restartKeepsPromises()).opened();
    refused.leaves(2, { type: MessageType.VoteResp, to: 1, term: 3, reject: true });
    expect(finds(2, 0)(refused)).not.toThrow();
    expect(finds(1, 0)(cluster().ends(2, 'wiped').starts(2))).not.toThrow();
  });
});
