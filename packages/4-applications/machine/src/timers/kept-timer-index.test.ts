import { encodeChecked } from '@flotilla/machine-format/internal';
import { expect, test } from 'vitest';
import { hasRoomForFailedTimer, KeptTimerIndex } from './kept-timer-index.js';

const QUOTA = 100_000;
const timer = (name: string, more: object = { dueAtMs: 1 }) =>
  encodeChecked({ id: 'id', name, args: ['x'.repeat(10_000)], ...more });

test('failed timers take a tenth of the quota for each command, and a quarter for all', () => {
  const indexes = [new KeptTimerIndex(), new KeptTimerIndex()] as const;
  const room = (...names: string[]) =>
    names.map((name) => hasRoomForFailedTimer(indexes, QUOTA, { machine: 'm', name }));
  indexes[0].note('m', 'effect', timer('a', {}));
  indexes[0].note('m', 'without code', timer('a', { dueAtMs: 1, awaitsCode: true }));
  indexes[0].note('other', 'of another machine', timer('a'));
  expect(room('a', 'b')).toEqual([true, true]);
  indexes[1].note('m', 'first', timer('a'));
  indexes[1].note('m', 'first', timer('a'));
  expect(room('a', 'b')).toEqual([false, true]);
  indexes[0].note('m', 'second', timer('c'));
  expect(room('a', 'b')).toEqual([false, false]);
  indexes[1].note('m', 'first', undefined);
  expect([room('a', 'b', 'c'), [...indexes[1].all]]).toEqual([[true, true, false], []]);
});
