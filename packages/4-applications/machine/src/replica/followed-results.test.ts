import { decodeReply, returned, TAKES_DELTAS } from '@flotilla/machine-format/internal';
import type { Batch } from '@flotilla/protocol/internal';
import { expect, test } from 'vitest';
import type { InstanceAddress } from '../instance/instance-address.js';
import { FollowedResults } from './followed-results.js';

function follower(results: FollowedResults, caller: string) {
  const batch = { calls: [{ name: 'board' }], caller, seen: TAKES_DELTAS } as unknown as Batch;
  return (text: string, digest: string, last?: string) => {
    const reply = returned(text.padEnd(200_000));
    const run = { stamp: '', reply, digest, isForAll: false, deltas: new Map() };
    return decodeReply(results.replyOf({ stored: 'a' } as InstanceAddress, batch, run, last)).kind;
  };
}

test('followers with equal results get differences, though these results together exceed the memory for them', () => {
  const results = new FollowedResults();
  const all = Array.from({ length: 120 }, (_, at) => follower(results, `user ${at}`));
  for (const send of all) send('first', '1');
  expect(new Set(all.map((send) => send('second', '2', '1')))).toEqual(new Set(['delta']));
});

test('a slow follower gets a difference, however many results a quick follower has left behind', () => {
  const results = new FollowedResults();
  const [quick, slow] = [follower(results, 'quick'), follower(results, 'slow')];
  slow('text 0', '0');
  quick('text 0', '0');
  for (let at = 1; at <= 120; at++) quick(`text ${at}`, `${at}`, `${at - 1}`);
  expect(slow('text 120', '120', '0')).toBe('delta');
});

test('a follower gets no difference from the result of another, even if their digests are equal', () => {
  const results = new FollowedResults();
  const [owner, stranger] = [follower(results, 'owner'), follower(results, 'stranger')];
  owner('secret', '1');
  expect(stranger('guess', '2', '1')).toBe('change');
  stranger('forged', '3');
  owner('secret', '3');
  expect(stranger('guess', '4', '3')).toBe('change');
});
