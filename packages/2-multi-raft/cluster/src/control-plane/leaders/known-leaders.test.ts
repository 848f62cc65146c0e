import { Role } from '@flotilla/raft-core';
import { expect, test } from 'vitest';
import type { Peers } from '../control/peers.js';
import type { MetadataView } from '../metadata/metadata-view.js';
import { KnownLeaders } from './known-leaders.js';

/** The local replica follows node 3 in term 5. */
function following() {
  const leaders = new KnownLeaders({} as Peers, {} as MetadataView);
  leaders.changed({ group: 1, leader: 3, term: 5, role: Role.Follower });
  return leaders;
}

test('an announced leader of a later term overrides a stale local replica', () => {
  const leaders = following();
  leaders.hints.learn(1, 2, 6);
  expect(leaders.leaderOf(1)).toBe(2);
});

test('a late refusal or announcement does not overrule the local replica', () => {
  const leaders = following();
  leaders.learnLeader(1, 2);
  expect(leaders.leaderOf(1)).toBe(3);
  leaders.learnLeader(1, undefined);
  leaders.hints.learn(1, 2, 4);
  expect(leaders.leaderOf(1)).toBe(3);
});
