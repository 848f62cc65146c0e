import type { GroupLoad } from '@flotilla/cluster';
import { describe, expect, test } from 'vitest';
import { boundedQueues } from '../../src/invariants/health-rules.js';
import { SyntheticCluster } from '../../test/synthetic-cluster.js';

function polled(load: Partial<GroupLoad>, settled = false): () => void {
  return () => {
    const c = new SyntheticCluster(boundedQueues({ proposalsMax: 10, readsMax: 20, logEntriesMax: 2 })).opened();
    c.elects(1, 2);
    for (let count = 0; count < 3; count++) c.proposes(1);
    c.polls(1, {}, load);
    if (settled) c.settled();
  };
}

describe('bounded queues', () => {
  test('accepts queues within their limits', () => {
    expect(polled({ proposals: 10, reads: 20, logEntries: 4 })).not.toThrow();
  });

  test('detects too many pending proposals or reads', () => {
    expect(polled({ proposals: 11 })).toThrow(/^bounded-queues: 11 proposals wait in group 1 on n1/);
    expect(polled({ reads: 21 })).toThrow(/^bounded-queues: 21 reads wait/);
  });

  test('detects an in-memory log that is not compacted with the stored one', () => {
    const c = new SyntheticCluster(boundedQueues()).opened().elects(1, 2);
    c.proposes(1);
    c.replicates(1).commitsAll(1).snapshots(1, 2);
    expect(() => c.polls(1, {}, { logEntries: 0 })).not.toThrow();
    expect(() => c.polls(1, {}, { logEntries: 2 })).toThrow(
      /^bounded-queues: .* holds 2 entries in memory, and its log has 0/,
    );
  });

  test('ignores a node that has failed', () => {
    const c = new SyntheticCluster(boundedQueues()).opened().elects(1, 2);
    c.proposes(1);
    c.replicates(1).commitsAll(1).snapshots(1, 2);
    expect(() => c.polls(1, { lifecycle: 'failed' }, { logEntries: 2 })).not.toThrow();
  });

  test('detects pending requests and long logs only once the whole cluster has settled', () => {
    expect(polled({ logEntries: 2 }, true)).not.toThrow();
    expect(polled({ proposals: 1 }, true)).toThrow(/^bounded-queues: at rest 1 proposals and 0 reads wait/);
    expect(polled({ reads: 2 }, true)).toThrow(/^bounded-queues: at rest 0 proposals and 2 reads wait/);
    expect(polled({ logEntries: 3 }, true)).toThrow(
      /^bounded-queues: at rest the log .* holds 3 entries; the limit is 2/,
    );
    const part = new SyntheticCluster(boundedQueues()).opened().polls(1, {}, { proposals: 1 });
    expect(() => part.settled(['n1', 'n2'])).not.toThrow();
  });
});
