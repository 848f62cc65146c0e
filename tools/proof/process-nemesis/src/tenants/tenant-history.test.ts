import { checkLinearizability, counter } from '@flotilla/linearizability';
import { expect, test } from 'vitest';
import { commandProblems, counterHistory, type TenantCall } from './tenant-history.js';

/** Calls of one caller, one after the other. */
const callsOf = (...ends: [name: string | undefined, result: TenantCall['result']][]): TenantCall[] =>
  ends.map(([name, result], at) => ({ caller: 'c', key: 't', name, result, callAt: 2 * at, returnAt: 2 * at + 1 }));
const rowsOf = (names: string) => new Map([['t', names.split('')]]);

test.each([
  ['ac', 0],
  ['abc', 1],
  ['a', 1],
  ['aca', 1],
  ['acb', 1],
  ['acd', 1],
  ['acx', 1],
])('the rows %s show %i commands that are lost, doubled, misplaced or invented', (names, count) => {
  const calls = callsOf(['a', 1], ['b', 'unknown'], ['c', 2], ['d', 'definite']);
  expect(commandProblems(calls, rowsOf(names))).toHaveLength(count);
});

test.each([
  [0, 'ab', 'not-linearizable'],
  [1, 'ab', 'linearizable'],
  [2, 'ab', 'linearizable'],
  [2, 'a', 'not-linearizable'],
])('after a command of unknown outcome, a count of %i with the final rows %s is %s', (count, names, verdict) => {
  const history = counterHistory(callsOf(['a', 1], ['b', 'unknown'], [undefined, count]), rowsOf(names));
  expect(checkLinearizability(counter(), history).verdict).toBe(verdict);
});
