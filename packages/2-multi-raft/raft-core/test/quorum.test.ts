import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  jointCommittedIndex,
  jointVoteResult,
  majorityCommittedIndex,
  majorityVoteResult,
  type VoteResult,
} from '../src/internal.js';

const indexes = fc.array(fc.nat({ max: 20 }), { maxLength: 11 });
const largeIndexes = fc.array(fc.nat({ max: Number.MAX_SAFE_INTEGER }), { maxLength: 11 });
const votes = fc.array(fc.option(fc.boolean(), { nil: undefined }), { maxLength: 11 });

/** The definition itself: the largest index that more than half of the voters have reached. */
function committedByDefinition(acked: readonly number[]): number {
  if (acked.length === 0) return Infinity;
  const onMajority = [0, ...acked].filter((index) => acked.filter((other) => other >= index).length * 2 > acked.length);
  return Math.max(...onMajority);
}

/** The definition itself: won if all who are missing may say no, lost if all who are missing may say yes. */
function voteByDefinition(cast: readonly (boolean | undefined)[]): VoteResult {
  if (cast.length === 0) return 'won';
  const yes = cast.filter((vote) => vote === true).length;
  const possible = cast.filter((vote) => vote !== false).length;
  if (yes * 2 > cast.length) return 'won';
  return possible * 2 > cast.length ? 'pending' : 'lost';
}

describe('commit index of a majority (Raft paper, figure 2)', () => {
  test('equals its definition, in any order of voters', async () => {
    await fc.assert(
      fc.property(fc.oneof(indexes, largeIndexes), (acked) => {
        expect(majorityCommittedIndex([...acked])).toBe(committedByDefinition(acked));
        expect(majorityCommittedIndex(acked.toReversed())).toBe(committedByDefinition(acked));
      }),
      { numRuns: 3000 },
    );
  });

  test('an empty set of voters has committed every index', () => {
    expect(majorityCommittedIndex([])).toBe(Infinity);
  });

  test('does not depend on the list being sorted (openraft #1802)', () => {
    expect(majorityCommittedIndex([9, 1, 2])).toBe(2);
    expect(majorityCommittedIndex([1, 9, 2, 3])).toBe(2);
    expect(majorityCommittedIndex([5, 0, 0])).toBe(0);
  });

  test('never falls when a voter advances', async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat({ max: 20 }), { minLength: 1, maxLength: 9 }), fc.nat(), (acked, seed) => {
        const advanced = acked.with(seed % acked.length, (acked[seed % acked.length] ?? 0) + 1);
        expect(majorityCommittedIndex([...advanced])).toBeGreaterThanOrEqual(majorityCommittedIndex([...acked]));
      }),
    );
  });
});

describe('commit index of a joint configuration (Raft paper, section 6)', () => {
  test('is the lower of the indexes of its halves, in either order', async () => {
    await fc.assert(
      fc.property(indexes, indexes, (incoming, outgoing) => {
        const expected = Math.min(committedByDefinition(incoming), committedByDefinition(outgoing));
        expect(jointCommittedIndex([...incoming], [...outgoing])).toBe(expected);
        expect(jointCommittedIndex([...outgoing], [...incoming])).toBe(expected);
      }),
      { numRuns: 2000 },
    );
  });

  test('equals that of the majority if the other half is empty or the same', async () => {
    await fc.assert(
      fc.property(indexes, (acked) => {
        const alone = majorityCommittedIndex([...acked]);
        expect(jointCommittedIndex([...acked], [])).toBe(alone);
        expect(jointCommittedIndex([...acked], [...acked])).toBe(alone);
      }),
    );
  });
});

describe('result of a vote', () => {
  test('of a majority equals its definition', async () => {
    await fc.assert(
      fc.property(votes, (cast) => {
        expect(majorityVoteResult(cast)).toBe(voteByDefinition(cast));
      }),
      { numRuns: 2000 },
    );
  });

  test('of a joint configuration is won when both halves are, and lost when either is', async () => {
    await fc.assert(
      fc.property(votes, votes, (incoming, outgoing) => {
        const halves = [voteByDefinition(incoming), voteByDefinition(outgoing)];
        const expected = halves.includes('lost') ? 'lost' : halves.includes('pending') ? 'pending' : 'won';
        expect(jointVoteResult(incoming, outgoing)).toBe(expected);
        expect(jointVoteResult(outgoing, incoming)).toBe(expected);
      }),
      { numRuns: 2000 },
    );
  });

  test('a further vote never changes a decided result', async () => {
    await fc.assert(
      fc.property(votes, fc.boolean(), (cast, vote) => {
        const before = majorityVoteResult(cast);
        const missing = cast.indexOf(undefined);
        if (before !== 'pending' && missing >= 0) expect(majorityVoteResult(cast.with(missing, vote))).toBe(before);
      }),
    );
  });
});
