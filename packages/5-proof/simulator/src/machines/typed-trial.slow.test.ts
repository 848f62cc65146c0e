import { type CommandContext, defineMachine } from '@flotilla/machine';
import { expect, expectTypeOf, test } from 'vitest';
import { simulateMachine, SimulationFailure } from './simulate-machine.js';

/** Runs a machine whose one command stores what `next` gives. */
function simulateStoring(next: (this: CommandContext) => unknown): Promise<unknown> {
  const machine = defineMachine({
    initial: () => ({ value: 0 as unknown }),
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

test('a correct machine passes, also if it throws or if a query reads the clock', async () => {
  const { calls, faults } = await simulateMachine({
    machine: counter,
    calls: { add: (random) => [random.integer(0, 3)], sum: () => [], age: () => [] },
    invariants: { positive: (state) => expectTypeOf(state.sum).toBeNumber() && state.sum >= 0 },
    seeds: 3,
  });
  expect(calls).toBeGreaterThan(50);
  expect(Object.keys(faults)).toEqual(expect.arrayContaining(['kill', 'snapshot-now', 'split']));
});

test.each<[string, () => unknown, string]>([
  ['the local time zone', () => new Date(0).getDate(), 'calls getDate(), so its result depends on which member leads'],
  ['a value that cannot be stored', () => () => 1, 'is refused: InvalidArgument: state.value'],
])('%s is found, with its call, key and seed', async (_, next, message) => {
  const failure = simulateStoring(next);
  await expect(failure).rejects.toThrow(SimulationFailure);
  await expect(failure).rejects.toThrow(`the command store("x") on the key "berlin" ${message}`);
  await expect(failure).rejects.toThrow('{ seed: 1 }');
});

test('clocks, random numbers and outside variables are harmless, and a seed repeats what it can', async () => {
  let outside = 0;
  const machine = defineMachine({
    initial: () => ({ made: new Date(), drawn: [] as unknown[] }),
    commands: {
      draw: (state) => (state.drawn = [Date.now(), Math.random(), crypto.randomUUID()]),
      count: (state) => (state.drawn = [++outside]),
    },
  });
  expect(await simulateMachine({ machine, calls: { draw: () => [], count: () => [] }, seeds: 1 })).toMatchObject({
    seeds: 1,
  });
  const failure = () =>
    simulateMachine({
      machine,
      calls: { draw: () => [] },
      invariants: { empty: ({ drawn }) => drawn.length === 0 },
    }).catch(String);
  expect(await failure()).toMatch(/"[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-8[\da-f]{3}-[\da-f]{12}"/);
  expect(await failure()).toBe(await failure());
});

test('a command that never succeeds is found', async () => {
  await expect(simulateMachine({ machine: counter, calls: { add: () => [0] }, seeds: 1 })).rejects.toThrow(
    /^never-succeeds: add threw in all of its 400 calls.*nothing to add/,
  );
});

test.each<[string, ((old: { sum: number }) => unknown) | undefined, string]>([
  ['is missing', undefined, 'lacks the field amounts'],
  ['throws for a used instance', ({ sum }) => ({ amounts: sum > 5 ? JSON.parse('{') : [] }), 'migrate: it throws'],
  ['gives a wrong shape', ({ sum }) => ({ amounts: sum }), 'never-succeeds: add threw'],
  ['breaks an invariant', () => ({ amounts: [-1] }), '"positive" does not hold after migrate()'],
])('a migrate that %s is found', async (_, migrate, message) => {
  const machine = defineMachine({
    previous: counter,
    migrate: migrate as never,
    initial: () => ({ amounts: [] as number[] }),
    commands: { add: (state, amount: number) => state.amounts.push(amount) },
  });
  const failure = simulateMachine({
    machine,
    calls: { add: () => [1] },
    invariants: { positive: ({ amounts }) => amounts[0] !== -1 },
  });
  await expect(failure).rejects.toThrow('upgrade: an instance of version 1 fails');
  await expect(failure).rejects.toThrow(message);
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
  [{ keys: [7] }, 'keys must be a string'],
])('invalid options are refused: %o', async (options, message) => {
  await expect(simulateMachine({ machine: counter, calls: { add: () => [1] }, ...options })).rejects.toMatchObject({
    code: 'InvalidArgument',
    message: expect.stringContaining(message) as string,
  });
});

test('a timer that outlives its hold is found, with the callers that led to it', async () => {
  const machine = defineMachine({
    initial: () => ({ holder: undefined as string | undefined, buyers: new Set<unknown>() }),
    commands: {
      hold(state) {
        if (state.holder === undefined) this.schedule(this.now + 60_000, 'release');
        state.holder ??= this.caller;
      },
      buy(state) {
        if (state.holder === this.caller) state.buyers.add(this.caller);
      },
      release: (state) => void (state.holder = undefined),
    },
  });
  const simulation = simulateMachine({
    machine,
    callers: ['ada', 'bob'],
    calls: { hold: () => [], buy: () => [] },
    invariants: { 'sold once': ({ buyers }) => buyers.size < 2 },
  });
  await expect(simulation).rejects.toThrow(/"sold once" does not hold after the command buy\(\) by "/);
});

function shopWith(refundsTwice: boolean) {
  return defineMachine({
    initial: () => ({ cents: 100, spent: 0 }),
    commands: {
      give(state, key: string) {
        state.cents -= 5;
        this.send('shop', key, 'take', 5);
      },
      take: (state, cents: number) => void (state.cents += cents),
      buy(state) {
        state.cents -= 1;
        this.effect('charge', [1], { done: 'paid', failed: 'declined' });
      },
      paid: (state, cents: number) => void (state.spent += cents),
      declined: (state) => void (state.cents += refundsTwice ? 2 : 1),
    },
    effects: { charge: (cents: number): Promise<number> => Promise.reject(new Error(`really charged ${cents}`)) },
  });
}

test('stand-ins are repeated and failed, messages arrive, and rules hold for all instances at rest', async () => {
  const ids: string[] = [];
  const run = (machine: ReturnType<typeof shopWith>) =>
    simulateMachine({
      machine,
      name: 'shop',
      keys: ['a', 'b'],
      calls: { give: (random) => [random.pick(['a', 'b', 'c'])], buy: () => [] },
      effects: {
        charge(cents) {
          ids.push(this.id);
          return cents;
        },
      },
      atRest: { sum: (all) => [...all.values()].reduce((sum, { cents, spent }) => sum + cents + spent - 100, 0) === 0 },
      seeds: 1,
    });
  await run(shopWith(false));
  expect(new Set(ids).size).toBeLessThan(ids.length);
  await expect(run(shopWith(true))).rejects.toThrow(/"sum".* when all effects and messages have ended/);
  await expect(simulateMachine({ machine: shopWith(false), calls: { buy: () => [] } })).rejects.toThrow(
    'a stand-in for charge',
  );
});
