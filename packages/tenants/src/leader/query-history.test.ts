import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { QueryHistory } from './query-history.js';

const history = (): QueryHistory => new QueryHistory(new VirtualWorld({ seed: 1 }).createRuntime());

test('a query counts as quick only on tenants of about the size on which it was', () => {
  const queries = history();
  queries.noteRun('list', 1_000, 2);
  expect([2_000, 2_001].map((pages) => queries.speedOf('list', pages))).toEqual(['quick', 'unknown']);
  queries.noteRun('list', 1_000, 500);
  queries.noteRun('list', 1_000, 2);
  expect(queries.speedOf('list', 1)).toBe('slow');
});

test('stuck calls close a query for their arguments, then for their tenant, then for all, until they end', () => {
  const queries = history();
  let isRunning = true;
  const callOf = (argument: number, name = 'depth') => ({ name, args: Uint8Array.of(argument) });
  const stick = (key: string, argument: number) => queries.noteStuck(key, callOf(argument), () => isRunning);
  const isRefused = (key: string, argument: number, name?: string): boolean => {
    try {
      queries.checkNotStuck(key, callOf(argument, name));
      return false;
    } catch (error) {
      expect(error).toMatchObject({ code: 'LimitExceeded', outcome: 'definite' });
      return true;
    }
  };
  const refusals = () => [isRefused('a', 1), isRefused('a', 9), isRefused('z', 9), isRefused('a', 1, 'other')];
  stick('a', 1);
  expect(refusals()).toEqual([true, false, false, false]);
  stick('a', 2);
  expect(refusals()).toEqual([true, true, false, false]);
  stick('b', 1);
  stick('c', 1);
  expect(refusals()).toEqual([true, true, true, false]);
  isRunning = false;
  expect(refusals()).toEqual([false, false, false, false]);
});
