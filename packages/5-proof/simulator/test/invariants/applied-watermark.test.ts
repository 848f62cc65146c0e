import { TraceKind } from '@flotilla/raft-core';
import { describe, expect, test } from 'vitest';
import { appliedWatermark } from '../../src/invariants/state-machine-rules.js';
import { SyntheticCluster } from '../../test/synthetic-cluster.js';

function cluster(): SyntheticCluster {
  const c = new SyntheticCluster(appliedWatermark()).opened().elects(1, 2);
  c.proposes(1);
  return c.replicates(1).commits(1, 2).commits(2, 2);
}
const shows = (c: SyntheticCluster, node: number, index: number) => () =>
  c.observe({ kind: 'watermark', replica: c.id(node), index });

describe('the applied watermark', () => {
  test('accepts a watermark that follows applies and restores, and resets at a restart', () => {
    const c = cluster().applies(1, 1).applies(1, 2).snapshots(1, 2);
    expect(() => c.restarts(3).installs(3, 1).restarts(2).commits(2, 2).applies(2, 2)).not.toThrow();
  });

  test('detects a watermark that decreases', () => {
    expect(shows(cluster().applies(1, 2), 1, 1)).toThrow(/^applied-watermark: .* fell from 2 to 1/);
  });

  test('detects a watermark beyond the commit index', () => {
    expect(shows(cluster(), 3, 1)).toThrow(/^applied-watermark: .* has applied up to 1, and its commit index is 0/);
  });

  test('detects a watermark beyond a command that was not applied', () => {
    expect(shows(cluster(), 1, 1)).not.toThrow();
    expect(shows(cluster(), 1, 2)).toThrow(/^applied-watermark: .* has applied up to 2 before it applied command 2/);
  });

  test('detects a watermark at a snapshot that was not restored', () => {
    const c = cluster().applies(1, 2).snapshots(1, 2);
    const replica = c.id(3);
    const at = { commit: 0, applied: 0, applying: 0, unstableOffset: 1, unstableOffsetInProgress: 1, unstableCount: 0 };
    c.observe({
      kind: 'trace',
      replica,
      event: { kind: TraceKind.SnapshotRestoreStarted, id: 3, ...at, snapshotIndex: 2, snapshotTerm: 2 },
    });
    expect(shows(c, 3, 2)).toThrow(/^applied-watermark: .* before its snapshot is restored/);
  });
});
