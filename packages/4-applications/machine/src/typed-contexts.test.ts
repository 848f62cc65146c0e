import type { Instances } from '@flotilla/client';
import { expectTypeOf, test } from 'vitest';
import type { InstanceKey } from '@flotilla/protocol/internal';
import { defineMachine } from './index.js';

const room = defineMachine({
  keyed: true,
  initial: () => ({ text: '' }),
  commands: {
    ask(_state, prompt: string) {
      expectTypeOf(this.key).toEqualTypeOf<string>();
      this.effect('model', [prompt], { done: 'piece' });
      // @ts-expect-error The prompt is a string.
      this.effect('model', [1]);
    },
    piece: (state, text: string) => (state.text += text).length,
  },
  queries: {
    text: (state) => state.text,
    name() {
      return this.key;
    },
  },
  effects: {
    async model(prompt: string) {
      expectTypeOf(this.key).toEqualTypeOf<string>();
      expectTypeOf(await this.instance.piece(prompt)).toEqualTypeOf<number>();
      // @ts-expect-error A piece is a string.
      void this.instance.piece(1);
      // @ts-expect-error There is no such command.
      void this.instance.peace('');
      return this.instance.text();
    },
  },
  indexes: { byText: (state) => state.text },
});

const plain = defineMachine({
  initial: () => ({ count: 0 }),
  effects: {
    async first() {
      return this.id;
    },
  },
  commands: {
    count(state, by: number) {
      expectTypeOf(this.key).toEqualTypeOf<InstanceKey>();
      state.count += by;
    },
  },
});

test('an effect knows the functions of its instance, and a keyed machine has keys that are strings', () => {
  expectTypeOf(room.effects!.model).returns.resolves.toEqualTypeOf<string>();
  expectTypeOf(room.queries.name).returns.toEqualTypeOf<string>();
  expectTypeOf(plain.commands.count).parameter(1).toEqualTypeOf<number>();
  expectTypeOf((rooms: Instances<typeof room>) => rooms.find('byText').page())
    .returns.resolves.toHaveProperty('items')
    .toEqualTypeOf<string[]>();
  expectTypeOf((all: Instances<typeof plain>) => all.list().page())
    .returns.resolves.toHaveProperty('items')
    .toEqualTypeOf<InstanceKey[]>();
});
