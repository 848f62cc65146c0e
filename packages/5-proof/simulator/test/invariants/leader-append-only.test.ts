import { Role } from '@flotilla/raft-core';
import { describe, expect, test } from 'vitest';
import { leaderAppendOnly } from '../../src/invariants/replication-rules.js';
import { entry, SyntheticCluster } from '../../test/synthetic-cluster.js';

const led = (): SyntheticCluster => new SyntheticCluster(leaderAppendOnly()).opened().elects(1, 2);

describe('leader append-only', () => {
  test('accepts a leader that appends, and a follower that overwrites entries', () => {
    const c = led();
    c.proposes(1);
    c.takes(2, entry(2, 1)).takes(2, entry(2, 2), entry(2, 3)).takes(2, entry(3, 2));
    expect(() => c.proposes(1)).not.toThrow();
  });

  test('detects a leader that overwrites an entry', () => {
    const c = led();
    c.proposes(1);
    expect(() => c.takes(1, entry(2, 2))).toThrow(
      /^leader-append-only: .* replaced its log, which ended at 2, from 2 on/,
    );
  });

  test('detects a leader that leaves a gap in its log', () => {
    expect(() => led().takes(1, entry(2, 3))).toThrow(/^leader-append-only: .* which ended at 1, from 3 on/);
  });

  test('detects a leader that appends an entry of another term', () => {
    expect(() => led().takes(1, entry(1, 2))).toThrow(/^leader-append-only: .* appended entry 2 of term 1/);
  });

  test('detects a leader that installs a snapshot', () => {
    const c = led();
    c.proposes(1);
    c.replicates(1).commitsAll(1).snapshots(2, 2);
    expect(() => c.installs(1, 2)).toThrow(/^leader-append-only: .* replaced its log by a snapshot at 2/);
  });

  test('detects a new leader that appends no entry of its term', () => {
    const c = new SyntheticCluster(leaderAppendOnly()).opened().role(1, Role.Candidate, 2);
    expect(() => c.role(1, Role.Leader, 2)).toThrow(/^leader-append-only: .* no entry of its own/);
  });
});
