import { EMPTY_ROUTING_TABLE, withChild } from '@flotilla/routing/internal';
import { expect, test, vi } from 'vitest';
import { Rollout } from './rollout.js';

test('a member runs no group until it has a current record, and takes only later records', () => {
  const rollout = new Rollout({ nodeId: 1, routing: () => EMPTY_ROUTING_TABLE }, () => [{ name: 'v2', id: 2 ** 32 }]);
  const [changed, waits] = [vi.fn<() => void>(), expect.objectContaining({ code: 'NotReady' })];
  rollout.onChange(changed);
  const adopt = (version: number, withdrawn: string[], isCurrent: boolean): void =>
    rollout.adopt(JSON.stringify({ version, withdrawn }), isCurrent);
  adopt(2, [], false);
  expect(() => rollout.check(1)).toThrow(waits);
  adopt(1, ['v2'], true);
  adopt(2, [], true);
  expect(() => rollout.check(1)).not.toThrow();
  adopt(3, ['v2'], false);
  expect(() => rollout.check(1)).toThrow(waits);
  expect(changed).toHaveBeenCalledTimes(3);
});

test('a held release runs in the groups that were split from its canary, also before they are routed', () => {
  const splits = [
    [2, 3],
    [1, 4],
    [3, 5],
  ] as const;
  const routing = splits.reduce((table, [parent, child]) => withChild(table, parent, child), EMPTY_ROUTING_TABLE);
  const rollout = new Rollout({ nodeId: 1, routing: () => routing }, () => [{ name: 'v2', id: 2 ** 32 }]);
  rollout.adopt(JSON.stringify({ version: 1, withdrawn: [], canary: { groups: [2], stable: [] } }), true);
  expect([1, 2, 3, 4, 5].filter((group) => rollout.mayRun(group))).toEqual([2, 3, 5]);
});
