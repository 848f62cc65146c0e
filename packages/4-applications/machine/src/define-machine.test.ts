import type { Instance } from '@flotilla/client';
import { expect, expectTypeOf, test } from 'vitest';
import type { CommandContext } from './contexts.js';
import { defineMachine } from './define-machine.js';

const initial = () => ({ total: 0 });

test('the methods of an instance have the types of the commands and queries', () => {
  const machine = defineMachine({
    initial,
    commands: {
      add(state, amount: number, times = 1) {
        state.total += amount * times;
        return new Date(this.now);
      },
    },
    queries: { isAbove: (state, limit: number) => state.total > limit },
  });
  expectTypeOf<Instance<typeof machine>['add']>().toEqualTypeOf<(amount: number, times?: number) => Promise<Date>>();
  expectTypeOf<Instance<typeof machine>['isAbove']>().toEqualTypeOf<(limit: number) => Promise<boolean>>();
  expectTypeOf<keyof Instance<typeof machine>>().toEqualTypeOf<'add' | 'isAbove'>();
  expect(defineMachine({ initial, commands: {}, previous: machine, migrate: ({ total }) => ({ total }) }).version).toBe(
    2,
  );
});

test.each([
  ['only contain initial', { initial, commands: {}, querys: {} }],
  ['initial must be a function', { initial: { total: 0 }, commands: {} }],
  ['initial() must return an object', { initial: () => 0, commands: {} }],
  ['initial().at: an instance of WeakMap', { initial: () => ({ at: new WeakMap() }), commands: {} }],
  ['commands must be an object', { initial }],
  ['commands.add must be a plain, synchronous function', { initial, commands: { add: async () => 1 } }],
  ['get is both a command and a query', { initial, commands: { get() {} }, queries: { get() {} } }],
  [
    'would make each instance a promise',
    // oxlint-disable-next-line unicorn/no-thenable
    { initial, commands: { then() {} } },
  ],
  ['previous must be the result of defineMachine', { initial, commands: {}, migrate: initial }],
])('a definition is refused with "%s"', (message, definition) => {
  expect(() => defineMachine(definition as never)).toThrow(
    expect.objectContaining({ code: 'InvalidArgument', message: expect.stringContaining(message) }),
  );
});

test('a schema must belong to a function, and give its arguments', () => {
  const ofNumber = { '~standard': { version: 1, validate: () => ({ value: [1] as [number] }) } } as const;
  const initial = () => ({ total: 0 });
  const { queries } = defineMachine({
    initial,
    commands: { add: (state, amount: number) => (state.total += amount) },
    queries: { above: (state, least: number) => state.total > least },
    schemas: { add: ofNumber, above: ofNumber },
  });
  expect(queries.above(initial(), -1)).toBe(true);
  // @ts-expect-error It gives a number.
  defineMachine({ initial, commands: { name: (_, text: string) => text }, schemas: { name: ofNumber } });
  for (const schemas of [{ ad: ofNumber }, { add: [ofNumber] }]) {
    expect(() => defineMachine({ initial, commands: { add: () => 1 }, schemas: schemas as never })).toThrow(
      'InvalidArgument',
    );
  }
});

test('schedule checks the name and the arguments of its command where they are known', () => {
  const later = (context: CommandContext) => context.schedule(0, 'any name');
  const { commands } = defineMachine({
    initial,
    commands: {
      add: (state, amount: number, kind: 'net' | 'gross' = 'net') => (state.total += kind === 'net' ? amount : 0),
      plan(_, name: string, args: unknown[]) {
        this.schedule(0, 'add', 1, 'gross');
        this.schedule(0, 'add', ...args);
        this.schedule(0, name, 1, 2, 3);
        later(this);
        // @ts-expect-error The name is misspelt.
        this.schedule(0, 'ad', 1);
        // @ts-expect-error The amount is a number.
        this.schedule(0, 'add', '1');
        // @ts-expect-error The amount is missing.
        this.schedule(0, 'add');
      },
    },
  });
  const edited: typeof commands = {
    ...commands,
    plan() {
      this.remove();
    },
  };
  const returning = defineMachine({
    initial,
    commands: {
      ...edited,
      again(_, ms: number) {
        // @ts-expect-error The name is misspelt.
        this.schedule(0, 'agian', ms);
        return this.schedule(this.now + ms, 'again', ms);
      },
    },
  });
  expectTypeOf<Instance<typeof returning>['again']>().toEqualTypeOf<(ms: number) => Promise<string>>();
  expect(commands.add(initial(), 2)).toBe(2);
});
