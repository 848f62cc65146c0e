import { TraceKind } from '@flotilla/raft-core';
import { describe, expect, test } from 'vitest';
import { commitOnQuorum } from '../../src/invariants/replication-rules.js';
import { conf, SyntheticCluster } from '../../test/synthetic-cluster.js';

function cluster(): SyntheticCluster {
  const c = new SyntheticCluster(commitOnQuorum()).opened().elects(1, 2);
  c.proposes(1);
  return c;
}

describe('commit on a quorum', () => {
  test('accepts committing an entry that is durable on a majority, with or without the leader', () => {
    expect(() => cluster().replicates(1, [2]).commits(1, 2)).not.toThrow();
    const without = cluster();
    without.takes(2, ...without.replica(1).log.entries).takes(3, ...without.replica(1).log.entries);
    for (const node of [2, 3]) without.writes(node, { entries: without.replica(1).log.entries });
    expect(() => without.commits(1, 2)).not.toThrow();
  });

  test('detects committing an entry that only the leader has', () => {
    expect(() => cluster().replicates(1, []).commits(1, 2)).toThrow(
      /^commit-on-quorum: .* commits entry 2, and only 1 of 1 2 3 hold it durably/,
    );
  });

  test('detects committing an entry that is in all memories but on only one disk', () => {
    const c = cluster().replicates(1, []);
    for (const node of [2, 3]) {
      c.takes(node, ...c.replica(1).log.entries);
      c.hands(node, { entries: c.replica(1).log.entries });
    }
    expect(() => c.commits(1, 2)).toThrow(/^commit-on-quorum: .* only 1 of 1 2 3/);
  });

  test('detects committing an entry of an earlier term by counting replicas (paper, figure 8)', () => {
    const c = cluster().replicates(1, [2]);
    c.elects(3, 3, [1]).elects(1, 4, [2]);
    expect(() => c.commits(1, 2)).toThrow(
      /^commit-on-quorum: .* commits up to 2, where its log has an entry of term 2/,
    );
  });

  test('requires a majority in both halves of a joint configuration', () => {
    const joint = conf([1, 2, 3], { votersOutgoing: [1, 4, 5] });
    const c = cluster().replicates(1).traces(1, { kind: TraceKind.ConfigurationSwitched, configuration: joint });
    expect(() => c.commits(1, 2)).toThrow(/^commit-on-quorum: .* only 1 of 1 4 5/);
  });

  test('counts entries that a snapshot covers, and those that a wiped disk had', () => {
    const c = cluster().replicates(1).commits(1, 2).commits(2, 2).snapshots(2, 2);
    c.proposes(1);
    c.replicates(1, [2]).ends(2, 'wiped');
    expect(() => c.commits(1, 3)).not.toThrow();
  });

  test('detects a follower whose commit index exceeds that of every leader', () => {
    const c = cluster().replicates(1).commits(1, 1);
    expect(() => c.commits(2, 1).commits(2, 2)).toThrow(
      /^commit-on-quorum: .* has committed up to 2, and no leader committed more than 1/,
    );
  });
});
