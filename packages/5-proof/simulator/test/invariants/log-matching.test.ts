import { describe, expect, test } from 'vitest';
import { logMatching } from '../../src/invariants/replication-rules.js';
import { entry, SyntheticCluster } from '../../test/synthetic-cluster.js';

const cluster = (): SyntheticCluster => new SyntheticCluster(logMatching()).opened();

describe('log matching', () => {
  test('accepts entries of different terms at one index', () => {
    const c = cluster()
      .takes(1, entry(1, 1), entry(2, 2, 'a'))
      .takes(2, entry(1, 1), entry(3, 2, 'b'));
    expect(() => c.takes(3, entry(1, 1), entry(2, 2, 'a')).takes(3, entry(3, 2, 'b'))).not.toThrow();
  });

  test('detects different data at the same index and term', () => {
    const c = cluster().takes(1, entry(1, 1, 'one'));
    expect(() => c.takes(2, entry(1, 1, 'other'))).toThrow(
      /^log-matching: .* entry 1 of term 1 was seen before with other content/,
    );
  });

  test('distinguishes an empty entry from an empty membership change', () => {
    const c = cluster().takes(1, entry(1, 1, ''));
    expect(() => c.takes(2, { ...entry(1, 1, ''), type: 2 })).toThrow(/^log-matching: .* other content/);
  });

  test('detects the same entry after predecessors of different terms', () => {
    const c = cluster().takes(1, entry(1, 1), entry(3, 2)).takes(2, entry(2, 1));
    expect(() => c.takes(2, entry(3, 2))).toThrow(
      /^log-matching: .* entry 2 of term 3 follows one of term 2, and elsewhere one of 1/,
    );
  });

  test('detects a term that decreases along a log', () => {
    const c = cluster().takes(1, entry(2, 1));
    expect(() => c.takes(1, entry(1, 2))).toThrow(/^log-matching: .* follows one of term 2/);
  });

  test('detects a recovered entry that differs from the written one', () => {
    const hardState = { term: 1, vote: 0, commit: 0 };
    const c = cluster()
      .takes(1, entry(1, 1))
      .writes(1, { hardState, entries: [entry(1, 1)] });
    c.ends(1).starts(1, [{ hardState, snapshotMark: undefined, entries: [entry(1, 1, 'rotten')] }]);
    expect(() => c.opens(1, { ...hardState, lastIndex: 1 })).toThrow(/^log-matching: .* other content/);
  });

  test('detects writing an entry that differs from the in-memory log, or was never in it', () => {
    const c = cluster().takes(1, entry(1, 1));
    expect(() => c.writes(1, { entries: [entry(1, 1)] })).not.toThrow();
    expect(() => c.writes(1, { entries: [entry(1, 1, 'other')] })).toThrow(
      /^log-matching: .* goes to the disk with other content/,
    );
    expect(() => c.writes(1, { entries: [entry(1, 2)] })).toThrow(/^log-matching: .* was never in a log/);
  });

  test('accepts writing an entry that the in-memory log has since replaced', () => {
    const c = cluster().takes(1, entry(1, 1)).takes(1, entry(2, 1));
    expect(() => c.writes(1, { entries: [entry(1, 1)] }).writes(1, { entries: [entry(2, 1)] })).not.toThrow();
  });
});
