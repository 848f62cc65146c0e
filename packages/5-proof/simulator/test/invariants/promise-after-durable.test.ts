import { MessageType, Role } from '@flotilla/raft-core';
import { describe, expect, test } from 'vitest';
import { promiseAfterDurable } from '../../src/invariants/durability-rules.js';
import { conf, entry, SyntheticCluster } from '../../test/synthetic-cluster.js';

const cluster = (): SyntheticCluster => new SyntheticCluster(promiseAfterDurable()).opened();
const votes =
  (c: SyntheticCluster): (() => SyntheticCluster) =>
  () =>
    c.leaves(2, { type: MessageType.VoteResp, to: 1, term: 2 });
const acknowledges =
  (c: SyntheticCluster, index: number): (() => SyntheticCluster) =>
  () =>
    c.leaves(2, { type: MessageType.AppResp, to: 1, term: 2, index });

describe('a message is sent only after its promise is durable', () => {
  test('accepts a vote if it or a later term is durable', () => {
    expect(votes(cluster().writes(2, { hardState: { term: 2, vote: 1, commit: 0 } }))).not.toThrow();
    expect(votes(cluster().writes(2, { hardState: { term: 3, vote: 0, commit: 0 } }))).not.toThrow();
  });

  test('detects a vote that is not durable yet, or differs from the stored one', () => {
    const underWay = cluster();
    underWay.hands(2, { hardState: { term: 2, vote: 1, commit: 0 } });
    expect(votes(underWay)).toThrow(
      /^promise-after-durable: .* gives its vote in term 2 to 1, and its disk holds term 0/,
    );
    expect(votes(cluster().writes(2, { hardState: { term: 2, vote: 3, commit: 0 } }))).toThrow(
      /its disk holds term 2, vote 3/,
    );
  });

  test('accepts rejections and pre-votes without a write', () => {
    const c = cluster().leaves(2, { type: MessageType.VoteResp, to: 1, term: 2, reject: true });
    expect(() => c.leaves(2, { type: MessageType.PreVoteResp, to: 1, term: 2 })).not.toThrow();
  });

  test('detects a candidate that requests votes before its own is durable', () => {
    const asks =
      (c: SyntheticCluster): (() => SyntheticCluster) =>
      () =>
        c.leaves(1, { type: MessageType.Vote, to: 2, term: 2 });
    expect(asks(cluster())).toThrow(/^promise-after-durable: .* gives its vote in term 2 to 1/);
    expect(asks(cluster().writes(1, { hardState: { term: 2, vote: 1, commit: 0 } }))).not.toThrow();
  });

  test('accepts acknowledging entries that are durable in the log or in a snapshot', () => {
    const written = cluster().takes(2, entry(2, 1), entry(2, 2));
    written.writes(2, { hardState: { term: 2, vote: 0, commit: 0 }, entries: [entry(2, 1), entry(2, 2)] });
    expect(acknowledges(written, 2)).not.toThrow();
    const snapshotMark = { index: 5, term: 2, confState: conf([1, 2, 3]) };
    const installed = cluster().writes(2, { snapshotMark, resetLog: true, hardState: { term: 2, vote: 0, commit: 5 } });
    expect(acknowledges(installed, 5)).not.toThrow();
  });

  test('detects acknowledging an entry that is not durable', () => {
    const c = cluster().takes(2, entry(2, 1), entry(2, 2));
    c.writes(2, { hardState: { term: 2, vote: 0, commit: 0 }, entries: [entry(2, 1)] });
    c.hands(2, { entries: [entry(2, 2)] });
    expect(acknowledges(c, 1)).not.toThrow();
    expect(acknowledges(c, 2)).toThrow(
      /^promise-after-durable: .* acknowledges entries up to 2 in term 2, and on its disk the log ends at 1/,
    );
  });

  test('detects acknowledging an entry while the disk still has the one that it replaced', () => {
    const c = cluster()
      .takes(2, entry(1, 1))
      .writes(2, { hardState: { term: 2, vote: 0, commit: 0 }, entries: [entry(1, 1)] });
    c.takes(2, entry(2, 1));
    expect(acknowledges(c, 1)).toThrow(/^promise-after-durable: .* the log ends at 1 \(term 1\)/);
  });

  test('an acknowledged entry must be on disk even if a later term has replaced it in memory', () => {
    const c = cluster().role(2, Role.Follower, 2).takes(2, entry(2, 1));
    const batch = c.hands(2, { hardState: { term: 2, vote: 0, commit: 0 }, entries: [entry(2, 1)] });
    c.role(2, Role.Follower, 3).takes(2, entry(3, 1));
    expect(acknowledges(c, 1)).toThrow(/^promise-after-durable: .* the log ends at 0/);
    c.lands(2, batch);
    expect(acknowledges(c, 1)).not.toThrow();
  });
});
