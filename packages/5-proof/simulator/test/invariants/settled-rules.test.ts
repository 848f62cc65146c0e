import { FlotillaError } from '@flotilla/errors';
import { Role } from '@flotilla/raft-core';
import { describe, expect, test } from 'vitest';
import { change, conf, SyntheticCluster } from '../../test/synthetic-cluster.js';
import type { Invariant } from '../../src/invariants/invariant.js';
import { groupsKeepRunning, noStuckGroup } from '../../src/invariants/health-rules.js';
import { noZombie, replicationFactor } from '../../src/invariants/membership-rules.js';

/** A settled cluster: node 1 leads, and all nodes have applied a configuration of three voters. */
function rested(invariant: Invariant, configuration = conf([1, 2, 3])): SyntheticCluster {
  const c = new SyntheticCluster(invariant).opened().elects(1, 2).takes(1, change(2, 2)).replicates(1);
  for (const node of [1, 2, 3])
    c.commits(node, 2)
      .applies(node, 1)
      .reconfigures(node, 2, conf([1, 2]), configuration);
  return c;
}

describe('no zombie', () => {
  test('accepts replicas on exactly the members', () => {
    expect(() => rested(noZombie()).settled()).not.toThrow();
  });

  test('detects a removed node that still runs its replica', () => {
    expect(() => rested(noZombie(), conf([1, 2])).settled()).toThrow(
      /^no-zombie: node 3 on n3 runs a replica of group 1, which has voters 1 2/,
    );
  });

  test('detects a member without a replica, unless it is outside the core', () => {
    const c = rested(noZombie());
    c.observe({ kind: 'group-dropped', replica: c.id(3) });
    expect(() => c.settled(['n1', 'n2'])).not.toThrow();
    expect(() => c.settled()).toThrow(/^no-zombie: node 3 on n3 runs no replica of group 1/);
  });
});

describe('no stuck group', () => {
  test('accepts a settled group', () => {
    expect(() => rested(noStuckGroup()).settled()).not.toThrow();
  });

  test('detects a group without a leader', () => {
    expect(() => rested(noStuckGroup()).role(1, Role.Follower, 3).settled()).toThrow(
      /^no-stuck-group: group 1 has no leader/,
    );
  });

  test('detects entries that are not committed or not applied', () => {
    const c = rested(noStuckGroup());
    c.proposes(1);
    expect(() => c.settled()).toThrow(/^no-stuck-group: .* has committed 2 of a log that ends at 3/);
    c.replicates(1).commits(1, 3).applies(1, 3);
    expect(() => c.settled()).toThrow(/^no-stuck-group: group 1 on n2 .* has applied up to 2, and 3 is committed/);
    expect(() => c.settled(['n1'])).not.toThrow();
  });

  test('detects a replica that is in another term or has stopped', () => {
    const c = rested(noStuckGroup());
    c.observe({ kind: 'group-stopped', replica: c.id(2), error: new Error('broken') });
    expect(() => c.settled()).toThrow(/^no-stuck-group: group 1 on n2 .* has stopped: broken/);
    expect(() => rested(noStuckGroup()).role(3, Role.PreCandidate, 1).settled()).toThrow(
      /does not follow the leader of term 2/,
    );
  });

  test('detects a group that stays in a joint configuration', () => {
    const joint = conf([1, 2, 3], { votersOutgoing: [1, 2] });
    expect(() => rested(noStuckGroup(), joint).settled()).toThrow(
      /^no-stuck-group: group 1 stays in a joint configuration/,
    );
  });
});

describe('groups keep running', () => {
  const stops = (error: Error) => () => {
    const c = rested(groupsKeepRunning());
    c.observe({ kind: 'group-stopped', replica: c.id(2), error });
  };

  test('detects a group that an exception has stopped', () => {
    expect(stops(new Error('a bug'))).toThrow(/^groups-keep-running: group 1 on n2 .* stopped: Error: a bug/);
  });

  test('accepts a group that a damaged disk has stopped', () => {
    const details = { path: 'log', offset: 0, reason: 'rot' };
    expect(stops(new FlotillaError('StorageCorrupt', { message: 'rot', details }))).not.toThrow();
  });
});

describe('replication factor', () => {
  test('accepts as many voters as the replication factor', () => {
    expect(() => rested(replicationFactor()).polls(1, { replicationFactor: 3 }).settled()).not.toThrow();
  });

  test('detects more voters than the replication factor', () => {
    const c = rested(replicationFactor(), conf([1, 2, 3, 4])).polls(1, { replicationFactor: 3 });
    expect(() => c.settled()).toThrow(
      /^replication-factor: group 1 has settled at voters 1 2 3 4, and the limit is 3 voters/,
    );
  });

  test('accepts more voters until the cluster has settled', () => {
    const c = rested(replicationFactor(), conf([1, 2, 3, 4])).polls(1, { replicationFactor: 3 });
    c.takes(1, change(2, 3))
      .replicates(1)
      .commits(1, 3)
      .reconfigures(1, 3, conf([1, 2, 3, 4]), conf([1, 2, 4]));
    expect(() => c.settled()).not.toThrow();
  });
});
