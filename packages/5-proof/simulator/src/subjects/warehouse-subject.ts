import { type AnyMachine, defineMachine } from '@flotilla/machine';
import type { Prng } from '@flotilla/runtime/virtual';
import { WatchedMachine } from '../machines/watched-machine.js';
import { BrokenDeploys } from './broken-deploys.js';
import { type Access, BUSY_INSTANCES, machineSubject } from './machine-subject.js';
import type { Subject } from './subject.js';

const ITEMS = ['apple', 'pear', 'plum'];
/** With this many notes, a state is sometimes small and sometimes large, which are stored differently. */
const NOTES_MAX = 12;

/**
 * Our own typed machine under test. It throws, uses the time and random numbers, holds each kind of value, sets and
 * cancels timers, and removes itself. A member may start with an edited command, or with broken code.
 */
export function warehouseSubject(access?: Access): Subject {
  const warehouse = defineMachine({
    initial: () => ({
      stock: new Map<string, number>(),
      moved: 0n,
      notes: [] as Uint8Array[],
      winners: new Set<number>(),
      at: new Date(0),
      orders: [] as string[],
    }),
    commands: {
      add(state, item: string, count: number) {
        state.stock.set(item, (state.stock.get(item) ?? 0) + count);
        state.at = new Date(this.now);
        return (state.moved += BigInt(count));
      },
      take(state, item: string, count: number) {
        const left = (state.stock.get(item) ?? 0) - count;
        state.stock.set(item, left);
        if (left < 0) throw new RangeError(`not enough ${item}`);
        state.at.setTime(this.now);
        return left;
      },
      note(state, note: Uint8Array) {
        if (state.notes.push(note) > NOTES_MAX) state.notes = [];
      },
      later(state, delayMs: number, name: string, ...args: unknown[]) {
        state.orders = [this.schedule(this.now + delayMs, name, ...args), ...state.orders.slice(0, 3)];
      },
      cancel(state, place: number) {
        return this.cancel(state.orders[place]);
      },
      close() {
        if (this.random() < 0.05) this.remove();
      },
      raffle(state) {
        const winner = Math.floor(this.random() * 10);
        return state.winners.delete(winner) ? winner : state.winners.add(winner).size;
      },
    },
    queries: { summary: ({ stock, moved, notes, at }) => ({ stock, moved, notes: notes.length, at }) },
  });
  const move = (random: Prng): unknown[] => [random.pick(ITEMS), random.integer(1, 5)];
  const calls = {
    add: move,
    take: move,
    note: (random: Prng) => [random.bytes(random.pick([10, 100, 3_000]))],
    raffle: () => [],
    later: (random: Prng) => [
      random.pick([0, 100, 1_000, 10_000]),
      ...random.pick([
        ['add', ...move(random)],
        ['take', ...move(random)],
        ['later', 500, 'raffle'],
        ['cancel', 0],
        ['close'],
      ]),
    ],
    cancel: (random: Prng) => [random.integer(0, 4)],
    close: () => [],
    summary: () => [],
  };
  const invariants = {
    'no stock is negative': ({ stock }: { stock: Map<string, number> }) => [...stock.values()].every((n) => n >= 0),
  };
  const edited: typeof warehouse.commands = {
    ...warehouse.commands,
    add(state, item, count) {
      return warehouse.commands.add.call(this, state, item, 2 * count);
    },
  };
  const watched = new WatchedMachine(warehouse, [edited]);
  const deploys = new BrokenDeploys(watched.variants[0] as AnyMachine);
  return machineSubject({ machines: [{ watched, keys: BUSY_INSTANCES, calls, invariants }] }, { access, deploys });
}
