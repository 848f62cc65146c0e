import { expectTypeOf, test } from 'vitest';
import { type CommandContext, defineMachine, type Failure } from './index.js';

const stock = defineMachine({
  initial: () => ({ left: 0 }),
  commands: {
    reserve(state, count: number) {
      state.left -= count;
      this.send<Shop>('order', this.sender?.key, 'reserved');
    },
  },
});
const order = defineMachine({
  initial: () => ({ id: '' }),
  commands: {
    place(state) {
      state.id = this.send<Shop>('stock', 'tea', 'reserve', 1);
      this.send<Shop>({ machine: 'stock', key: 'tea', failed: 'refused' }, 'reserve', 1);
      // @ts-expect-error There is no such machine.
      this.send<Shop>('stok', 'tea', 'reserve', 1);
      // @ts-expect-error The command is another machine's.
      this.send<Shop>('stock', 'tea', 'reserved');
      // @ts-expect-error The count is a number.
      this.send<Shop>('stock', 'tea', 'reserve', '1');
      // @ts-expect-error The count is missing.
      this.send<Shop>({ machine: 'stock' }, 'reserve');
      // @ts-expect-error That command takes no failure.
      this.send<Shop>({ machine: 'stock', failed: 'paid' }, 'reserve', 1);
      this.send('stok', 'tea', 'anything', '1');
    },
    reserved(state) {
      state.id = this.effect<typeof order>('charge', [1], { done: 'paid', failed: 'refused', attempts: 2 });
      this.effect<typeof order>('charge', [1], { done: 'place', failed: 'untyped' });
      // @ts-expect-error That command takes no receipt.
      this.effect<typeof order>('charge', [1], { done: 'refused' });
      // @ts-expect-error That command takes no failure.
      this.effect<typeof order>('charge', [1], { failed: 'paid' });
      // @ts-expect-error The amount is a number.
      this.effect<typeof order>('charge', ['1']);
      this.effect('charge', [1], { done: 'refused', failed: 'paid' });
      this satisfies CommandContext;
    },
    paid: (_, receipt: string, cents: number) => `${receipt} ${cents}`,
    refused: (_, { message }: Failure, amount: number) => `${message} ${amount}`,
    untyped: (_state, _anything) => undefined,
  },
  effects: {
    async charge(cents: number) {
      return `${this.id} ${cents}`;
    },
  },
});
const machines = { order, stock };
type Shop = typeof machines;

test('machines that check their messages to each other keep their own types', () => {
  expectTypeOf(machines.order.initial()).toEqualTypeOf<{ id: string }>();
  expectTypeOf(machines.stock.commands.reserve).parameter(1).toEqualTypeOf<number>();
});
