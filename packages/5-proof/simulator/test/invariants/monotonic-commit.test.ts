import { TraceKind } from '@flotilla/raft-core';
import { describe, expect, test } from 'vitest';
import { monotonicCommit } from '../../src/invariants/replication-rules.js';
import { SyntheticCluster } from '../../test/synthetic-cluster.js';

function cluster(): SyntheticCluster {
  const c = new SyntheticCluster(monotonicCommit()).opened().elects(1, 2);
  c.proposes(1);
  return c.replicates(1).commitsAll(1);
}

describe('monotonic commit', () => {
  test('accepts lower commit and applied indexes after a restart', () => {
    const c = cluster().restarts(2);
    expect(c.replica(2).commit).toBe(0);
    expect(() => c.commits(2, 2).applies(2, 2)).not.toThrow();
  });

  test('detects a commit index that decreases', () => {
    expect(() => cluster().commits(1, 1)).toThrow(/^monotonic-commit: the commit index .* fell from 2 to 1/);
  });

  test('detects a commit index beyond the end of the log', () => {
    expect(() => cluster().commits(2, 5)).toThrow(/^monotonic-commit: .* is 5, and its log ends at 2/);
  });

  test('detects an applied index that decreases or exceeds the commit index', () => {
    const applied = (to: number) => () => cluster().traces(1, { kind: TraceKind.AppliedAdvanced, applied: to });
    expect(applied(1)).toThrow(/^monotonic-commit: the applied index .* fell from 2 to 1/);
    expect(applied(3)).toThrow(/^monotonic-commit: .* applied 3, and its commit index is 2/);
  });

  test('detects a snapshot that lowers the commit index', () => {
    const c = cluster().snapshots(3, 1);
    expect(() => c.installs(2, 3)).toThrow(/^monotonic-commit: the commit index .* fell from 2 to 1/);
  });
});
