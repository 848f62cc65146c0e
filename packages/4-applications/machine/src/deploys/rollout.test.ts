import { expect, test, vi } from 'vitest';
import { Rollout } from './rollout.js';

test('a member runs no group until it has a current record, and takes only later records', () => {
  const rollout = new Rollout({ nodeId: 1 }, () => [{ name: 'v2', id: 2 ** 32 }]);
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
