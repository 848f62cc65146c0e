import { expect, test } from 'vitest';
import { simulate } from '../simulate.js';
import { bytesNumber, Counter, type CounterInput } from '../../test/counter.js';
import { stateMachineSubject } from './state-machine-subject.js';

/**
 * Every order of operations leads to another state, and all orders fail late. The checker would have to try them all.
 */
const TOO_HARD = stateMachineSubject<Counter, number, CounterInput, number>({
  create: () => new Counter(),
  model: { init: 0, step: (state, _input, sum = 0) => (sum > 200 ? undefined : (state * 31 + sum) % 1_000_000_007) },
  draw: () => ({ add: 1 }),
  encode: ({ add }) => Uint8Array.of(add),
  decode: (result) => bytesNumber(result),
});

test('a history that the checker cannot decide fails the run', async () => {
  const { undecided, violations } = await simulate({
    seeds: { from: 1, to: 1 },
    subject: TOO_HARD,
    nodes: 3,
    faults: [],
    faultsMs: 3_000,
    config: { numGroups: 1 },
    workload: { clients: 10, pauseMs: 20 },
    minimiseRuns: 0,
  });
  expect(undecided).toBe(1);
  expect(violations.map(({ violation }) => violation?.invariant)).toEqual(['undecided']);
});
