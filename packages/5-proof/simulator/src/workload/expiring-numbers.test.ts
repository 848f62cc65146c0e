import { checkLinearizability } from '@flotilla/linearizability';
import { expect, test } from 'vitest';
import { expiringNumbers, type NumberInput, type NumberOutput } from './expiring-numbers.js';

type Step = readonly [NumberInput, NumberOutput];

const key = 'key';
const put = (endsAt: number, keepTtl = false): Step => [{ type: 'put', key, operand: 1, endsAt, keepTtl }, null];
const add = (sum: number): Step => [{ type: 'add', key, operand: 2, endsAt: 500, keepTtl: true }, sum];
const expire = (endsAt: number): Step => [{ type: 'expire', key, endsAt }, true];
const end = (atMs: number): Step => [{ type: 'end', key, atMs }, null];
const missing: Step = [{ type: 'get', key }, null];

test.each<[string, boolean, Step[]]>([
  ['a key that ends at its time', true, [put(100), end(100), missing]],
  ['a key that ends early', false, [put(100), end(99)]],
  ['a key that vanishes without a checkpoint', false, [put(100), missing]],
  ['an overwritten key that ends at its old time', false, [put(100), put(Infinity), end(100)]],
  ['an extended key that ends at its old time', false, [put(100), expire(200), end(100)]],
  ['a key that keeps its time through writes', true, [put(100), put(300, true), add(3), end(100), add(2)]],
  ['an add that counts twice', false, [add(2), add(6)]],
])('%s is linearizable: %s', (_, isLinearizable, steps) => {
  const history = steps.map(([input, output], at) => ({ process: 1, input, output, callAt: at, returnAt: at }));
  const { verdict } = checkLinearizability(expiringNumbers, history);
  expect(verdict).toBe(isLinearizable ? 'linearizable' : 'not-linearizable');
});
