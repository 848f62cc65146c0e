import { createMessage, MessageType } from '@flotilla/raft-core';
import { expect, test } from 'vitest';
import { CopiedReplica } from './copied-replica.js';

test('a copy is catching up during its replay and during an election, but not while no leader comes', () => {
  const group = { ticks: 0, isReplaying: true, raw: { id: 1, term: 1, isVoter: () => !group.isReplaying } };
  const copy = new CopiedReplica(group as never, { electionTicks: 10, heartbeatTicks: 1 } as never);
  expect(copy.isCatchingUp).toBe(true);
  Object.assign(group, { ticks: 50, isReplaying: false });
  Object.assign(group.raw, { configuration: { voters: [1, 2, 3], votersOutgoing: [] } });
  copy.withholds(createMessage({ type: MessageType.Heartbeat, from: 2, to: 1, term: 1 }));
  group.ticks = 80;
  expect([copy.hearsLeader, copy.isCatchingUp]).toEqual([false, true]);
  group.ticks = 110;
  expect(copy.isCatchingUp).toBe(false);
});
