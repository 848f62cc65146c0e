import { NO_ROLLOUT, standingIn } from '@flotilla/protocol/internal';
import { expect, test } from 'vitest';
import { type MemberRelease, withHold, withoutHold, withReinstated, withWithdrawn } from './rollout-changes.js';

const GROUPS = [1, 2, 3, 4];
const REFUSED = expect.objectContaining({ code: 'InvalidArgument' });

/** Each letter is the release of a member. A capital one is down. A later letter was deployed later. */
const members = (letters: string, isOneBuild = false): MemberRelease[] =>
  letters.split('').map((letter, at) => {
    const id = letter.toLowerCase();
    const facts = {
      isRunning: letter === id,
      sameBuild: isOneBuild ? letters.split('') : [],
      firstDeploy: id.charCodeAt(0),
    };
    return { member: at + 1, machine: 'team', id, name: `name of ${id}`, ...facts };
  });

test.for<[string, boolean, string[]]>([
  ['bbb', false, ['b']],
  ['bAC', false, ['b', 'a']],
  ['abc', true, ['a', 'b', 'c']],
])('a hold beside the releases %s (one build: %s) makes %j stable', ([letters, isOneBuild, stable]) => {
  expect(withHold(NO_ROLLOUT, 1, GROUPS, members(letters, isOneBuild)).canary).toEqual({ groups: [4], stable });
});

test('a hold is refused during a deploy, unless the new release is withdrawn, and for all groups', () => {
  expect(() => withHold(NO_ROLLOUT, 1, GROUPS, members('aab'))).toThrow(REFUSED);
  expect(() => withHold(NO_ROLLOUT, 4, GROUPS, members('aaa'))).toThrow(REFUSED);
  expect(() => withHold(NO_ROLLOUT, 1, GROUPS, members('AAA'))).toThrow(REFUSED);
  expect(withHold({ version: 1, withdrawn: ['b'] }, 1, GROUPS, members('aab')).canary?.stable).toEqual(['a']);
});

test('a second hold widens the canary, and keeps the stable release until the hold ends', () => {
  const wider = withHold(withHold(NO_ROLLOUT, 1, GROUPS, members('aaa')), 2, GROUPS, members('aab'));
  expect(wider.canary).toEqual({ groups: [3, 4], stable: ['a'] });
  expect([wider, withoutHold(wider)].map((record) => standingIn(record, { id: 'b' }))).toEqual(['held', 'stable']);
});

test('after splits, only a lower number takes a group out of the canary', () => {
  const first = withHold(NO_ROLLOUT, 2, GROUPS, members('aaa'));
  const named = [1, 2, 3].map((count) => withHold(first, count, [...GROUPS, 5, 6], members('aab')).canary?.groups);
  expect(named).toEqual([[4], [3, 4], [6, 3, 4]]);
});

test.for<[string, string, boolean]>([
  ['abb', 'b', true],
  ['aaB', 'b', true],
  ['abb', 'name of b', true],
  ['abb', 'c', false],
  ['bbb', 'b', false],
  ['Abb', 'b', false],
])('beside the releases %s, %s can be withdrawn: %s', ([letters, release, isAllowed]) => {
  const withdraw = () => withWithdrawn(NO_ROLLOUT, release, members(letters));
  if (isAllowed) expect(standingIn(withdraw(), { id: 'b', name: 'name of b' })).toBe('withdrawn');
  else expect(withdraw).toThrow(REFUSED);
});

test('the ids of one build are withdrawn and reinstated together', () => {
  const all = members('abc').map((each) => ({ ...each, sameBuild: { b: ['c'], c: ['b'] }[each.id] ?? [] }));
  const record = withWithdrawn(NO_ROLLOUT, 'b', all);
  expect([record.withdrawn, withReinstated(record, 'c', all).withdrawn]).toEqual([['b', 'c'], []]);
});

test('the stable release cannot be withdrawn while the other is held', () => {
  const held = withHold(NO_ROLLOUT, 1, GROUPS, members('aaa'));
  expect(() => withWithdrawn(held, 'a', members('aab'))).toThrow(REFUSED);
});

test('a release is reinstated by its id or its name, and an unknown one is refused', () => {
  const record = { version: 1, withdrawn: ['name of b', 'gone'] };
  const left = ['b', 'gone', 'a'].map((release) => withReinstated(record, release, members('aab')).withdrawn);
  expect(left).toEqual([['gone'], ['name of b'], record.withdrawn]);
  expect(() => withReinstated(record, 'c', members('aab'))).toThrow(REFUSED);
});
