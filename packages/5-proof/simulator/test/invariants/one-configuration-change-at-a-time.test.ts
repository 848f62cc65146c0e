import { TraceKind } from '@flotilla/raft-core';
import { describe, expect, test } from 'vitest';
import { oneConfigurationChangeAtATime } from '../../src/invariants/membership-rules.js';
import { change, SyntheticCluster } from '../../test/synthetic-cluster.js';

const cluster = (): SyntheticCluster =>
  new SyntheticCluster(oneConfigurationChangeAtATime()).opened().elects(1, 2).takes(1, change(2, 2));

describe('one membership change at a time', () => {
  test('accepts a second change once the first is applied', () => {
    const c = cluster().traces(1, { kind: TraceKind.AppliedAdvanced, applied: 2 });
    c.proposes(1);
    expect(() => c.takes(1, change(2, 4))).not.toThrow();
  });

  test('detects a second change before the first is applied, even if it is committed', () => {
    const c = cluster();
    expect(() => c.commits(1, 2).takes(1, change(2, 3))).toThrow(
      /^one-configuration-change-at-a-time: .* has applied all up to 0, and its log has changes of membership at 2 and 3/,
    );
  });

  test('detects a change by a new leader that has not applied its inherited entries', () => {
    const c = new SyntheticCluster(oneConfigurationChangeAtATime()).opened().takes(2, change(1, 1)).elects(2, 2);
    expect(() => c.takes(2, change(2, 3))).toThrow(
      /^one-configuration-change-at-a-time: .* at 3, and has applied 0 of the 1 entries that it had when it was elected/,
    );
  });

  test('accepts a follower that appends several changes', () => {
    const c = cluster();
    expect(() => c.takes(2, change(2, 1), change(2, 2))).not.toThrow();
  });
});
