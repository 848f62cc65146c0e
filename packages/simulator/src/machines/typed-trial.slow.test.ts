import { type CommandContext, defineMachine } from '@flotilla/machine';
import { expect, expectTypeOf, test } from 'vitest';
import { simulateMachine, SimulationFailure } from './simulate-machine.js';

/** Runs a machine whose one command stores what `next` gives. */
function simulateStoring(next: (this: CommandContext) => unknown, first: () => unknown = () => 0): Promise<unknown> {
  const machine = defineMachine({
    initial: () => ({ value: first() }),
    commands: {
      store(state, _label: string) {
        state.value = next.call(this);
      },
    },
  });
  return simulateMachine({ machine, calls: { store: () => ['x'] }, keys: ['berlin'] });
}

const counter = defineMachine({
  initial: () => ({ sum: 0, at: new Date(0) }),
  commands: {
    add(state, amount: number) {
      if (amount === 0) throw Object.assign(new Error('nothing to add'), { sum: state.sum });
      state.at = new Date(this.now);
      return (state.sum += amount + Math.floor(2 * this.random()));
    },
  },
  queries: { sum: (state) => state.sum, age: (state) => Date.now() - state.at.getTime() },
});
let outside = 0;

test('a correct machine passes, also if it throws or if a query reads the clock', async () => {
  const { calls, faults } = await simulateMachine({
    machine: counter,
    calls: { add: (random) => [random.integer(0, 3)], sum: () => [], age: () => [] },
    invariants: { positive: (state) => expectTypeOf(state.sum).toBeNumber() && state.sum >= 0 },
    seeds: 1,
  });
  expect(calls).toBeGreaterThan(50);
  expect(Object.keys(faults)).toEqual(expect.arrayContaining(['kill', 'snapshot-now', 'split']));
});

test.each<[string, () => unknown, string]>([
  [
    'a clock, even if its value does not matter',
    () => Date.now() > 0,
    'reads Date.now(), which differs between replicas. Use this.now',
  ],
  ['random numbers', () => Math.random(), 'reads Math.random(), which differs between replicas. Use this.random()'],
  ['a variable outside', () => ++outside, 'ran twice with the same input, and differed'],
  ['a value that cannot be stored', () => () => 1, 'is refused: InvalidArgument: state.value'],
])('%s is found, with its call, key and seed', async (_, next, message) => {
  const failure = simulateStoring(next);
  await expect(failure).rejects.toThrow(SimulationFailure);
  await expect(failure).rejects.toThrow(`the command store("x") on the key "berlin" ${message}`);
  await expect(failure).rejects.toThrow('{ seed: 1 }');
});

test('a clock in the initial state is found', async () => {
  await expect(
    simulateStoring(
      () => 0,
      () => new Date(),
    ),
  ).rejects.toThrow('initial() reads new Date()');
});

test('a broken invariant is shown with the state and the last commands, and its seed repeats it', async () => {
  const run = (seed?: number): Promise<unknown> =>
    simulateMachine({
      machine: counter,
      calls: { add: (random, state) => [state.sum < 5 ? random.integer(1, 3) : 100] },
      invariants: { small: ({ sum }) => expect(sum).toBeLessThan(100) },
      seed,
    });
  const failure = (await run().catch((error: unknown) => error)) as SimulationFailure;
  expect(failure.message).toMatch(
    /"small" throws \(expected .*\) after the command add\(100\) on the key "key \d"\.\nThe state: \{sum: 1\d\d, .*\n.*: add\(\d\), .*add\(100\)\n/,
  );
  await expect(run(failure.seed)).rejects.toThrow(failure.message);
});

test.each<[object, string]>([
  [{ calls: { ad: () => [1] } }, 'calls must only contain add, sum, age, got "ad"'],
  [{ calls: { add: () => 1 } }, 'calls.add must return the arguments as an array'],
  [{ calls: { sum: () => [] } }, 'at least one command'],
  [{ calls: () => [] }, 'calls must be an object'],
  [{ keys: [] }, 'keys must be an array with at least one key'],
  [{ keys: [7] }, 'key must be a string'],
])('invalid options are refused: %o', async (options, message) => {
  await expect(simulateMachine({ machine: counter, calls: { add: () => [1] }, ...options })).rejects.toMatchObject({
    code: 'InvalidArgument',
    message: expect.stringContaining(message) as string,
  });
});
