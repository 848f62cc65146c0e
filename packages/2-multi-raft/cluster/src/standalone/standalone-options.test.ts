import { describe, expect, test } from 'vitest';
import { checkStandaloneOptions } from './standalone-options.js';

const check = (options: object) => checkStandaloneOptions(options, ['log']);

describe('options for RaftNode and MultiRaft', () => {
  test('may be omitted, and accept Infinity as a limit', () => {
    check({ id: 1, log: {}, tickMs: undefined });
    check({
      tickMs: 10,
      timing: { electionTicks: 20 },
      rules: { preVote: false },
      limits: { proposalBytesMax: 100 },
      snapshotting: { policy: { entriesMax: Infinity, keepEntries: 0 }, sendsMax: 1 },
    });
  });

  test.each([
    [{ snapshoting: {} }, 'snapshoting'],
    [{ snapshotting: { entries: 100 } }, 'snapshotting.entries'],
    [{ snapshotting: { policy: { entries: 100 } } }, 'snapshotting.policy.entries'],
    [{ timing: { electionMs: 500 } }, 'timing.electionMs'],
    [{ rules: { prevote: true } }, 'rules.prevote'],
    [{ limits: { proposalBytes: 1 } }, 'limits.proposalBytes'],
  ])('an unknown option is refused by name: %j', (options, key) => {
    expect(() => check(options)).toThrow(
      expect.objectContaining({ code: 'InvalidConfig', details: expect.objectContaining({ key }) }),
    );
  });

  test.each([
    [{ tickMs: 0 }, 'tickMs: must be an integer ≥ 1, got 0'],
    [{ timing: { electionTicks: 1.5 } }, 'timing.electionTicks: must be an integer ≥ 1, got 1.5'],
    [{ rules: { preVote: 'yes' } }, 'rules.preVote: must be true or false, got "yes"'],
    [
      { snapshotting: { policy: { entriesMax: Number.NaN } } },
      'snapshotting.policy.entriesMax: must be a number ≥ 0, got NaN',
    ],
    [{ snapshotting: 5 }, 'snapshotting: must be an object, got 5'],
  ])('an invalid value is refused: %j', (options, message) => {
    expect(() => check(options)).toThrow(message);
  });
});
