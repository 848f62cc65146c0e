import { notReady, timedOut } from '@flotilla/errors/internal';
import { expect, test } from 'vitest';
import { HandOvers } from './hand-overs.js';

const GROUP = 2;

/** The leader of a group with three voters, whose transfers end as `state.failure` says. */
function leader(failure: Error) {
  const state = { nowMs: 0, failure: failure as Error | undefined, targets: [] as number[] };
  const transfer = async (_group: number, to: number): Promise<void> => {
    state.targets.push(to);
    if (state.failure !== undefined) throw state.failure;
  };
  const member = {
    node: { nodeId: 1, groupStatus: () => ({ members: [1, 2, 3], role: 'leader' }), transfer },
    runtime: { now: () => state.nowMs },
    rollout: { mayRun: () => true },
  };
  const code = new HandOvers(member as never);
  const handOver = async (): Promise<void> => {
    expect(() => code.handOver(GROUP, [2, 3])).toThrow(expect.objectContaining({ code: 'NotReady' }));
    await Promise.resolve();
  };
  return { state, code, handOver };
}

test('after a transfer has timed out, the group goes to another member first', async () => {
  const { state, code, handOver } = leader(timedOut('a transfer', 5_000));
  for (let round = 0; round < 2; round++) await handOver();
  state.failure = undefined;
  await handOver();
  expect(state.targets).toEqual([2, 3, 2]);
  expect([code.isTooSlow(GROUP, 2), code.isTooSlow(GROUP, 3), code.isTooSlow(1, 3)]).toEqual([false, true, false]);
  state.nowMs = 30_000;
  expect(code.isTooSlow(GROUP, 3)).toBe(false);
});

test('a member that has refused a transfer is not too slow', async () => {
  const { code, handOver } = leader(notReady('it declines'));
  await handOver();
  expect(code.isTooSlow(GROUP, 2)).toBe(false);
});

test('the calls that arrive during a transfer start no other', async () => {
  const { state, handOver } = leader(timedOut('a transfer', 5_000));
  await Promise.all([handOver(), handOver()]);
  expect(state.targets).toEqual([2]);
});
