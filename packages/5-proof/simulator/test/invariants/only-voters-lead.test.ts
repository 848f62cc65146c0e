import { MessageType, Role, TraceKind } from '@flotilla/raft-core';
import { describe, expect, test } from 'vitest';
import { onlyVotersLead } from '../../src/invariants/election-rules.js';
import { change, conf, SyntheticCluster } from '../../test/synthetic-cluster.js';

const cluster = (): SyntheticCluster => new SyntheticCluster(onlyVotersLead()).opened();

describe('only voters lead', () => {
  test('accepts a voter that campaigns and leads, even with an uncommitted membership change', () => {
    const c = cluster().takes(1, change(1, 1));
    expect(() => c.elects(1, 2).sends(1, { type: MessageType.App, to: 2, term: 2 })).not.toThrow();
  });

  test.each([
    ['pre-candidate', Role.PreCandidate],
    ['candidate', Role.Candidate],
  ])('detects a %s that is not a voter', (_, role) => {
    const learner = conf([2, 3], { learners: [1] });
    const c = cluster().traces(1, { kind: TraceKind.ConfigurationSwitched, configuration: learner });
    expect(() => c.role(1, role, 2)).toThrow(/^only-voters-lead: .* has no vote in its configuration/);
  });

  test('detects a campaign before a committed membership change is applied', () => {
    const c = cluster().takes(1, change(1, 1)).commits(1, 1);
    expect(() => c.role(1, Role.PreCandidate, 1)).toThrow(/^only-voters-lead: .* has not applied .* at 1/);
    const applied = cluster()
      .takes(1, change(1, 1))
      .commits(1, 1)
      .traces(1, { kind: TraceKind.AppliedAdvanced, applied: 1 });
    expect(() => applied.role(1, Role.PreCandidate, 1)).not.toThrow();
  });

  test('detects a leader that keeps sending after it has applied its own removal', () => {
    const c = cluster()
      .elects(1, 2)
      .traces(1, { kind: TraceKind.ConfigurationSwitched, configuration: conf([2, 3]) });
    expect(() => c.sends(1, { type: MessageType.App, to: 2, term: 2 })).toThrow(
      /^only-voters-lead: .* sends as leader/,
    );
  });

  test('accepts a leader in the outgoing half of a joint configuration', () => {
    const joint = conf([2, 3, 4], { votersOutgoing: [1, 2, 3] });
    const c = cluster().elects(1, 2).traces(1, { kind: TraceKind.ConfigurationSwitched, configuration: joint });
    expect(() => c.sends(1, { type: MessageType.App, to: 2, term: 2 })).not.toThrow();
  });
});
