import { defineMachine, type Failure } from '@flotilla/machine';
import { expect, test, vi } from 'vitest';
import { simulateMachine } from './simulate-machine.js';

const stock = defineMachine({
  initial: () => ({ taken: 0 }),
  commands: {
    reserve(state, count: number) {
      if (count > 3) throw Object.assign(new Error('sold out'), { code: 'SOLD_OUT' });
      state.taken += count;
      this.send('order', this.sender?.key ?? 'direct', 'reserved', count);
    },
  },
});
const order = defineMachine({
  initial: () => ({ held: 0, mail: undefined as string | undefined, refusals: new Set<string>(), stray: 0 }),
  commands: {
    place(_, count: number) {
      this.send({ machine: 'stock', key: 'tea', failed: 'refused' }, 'reserve', count);
    },
    refused: (state, { to, code }: Failure) => void state.refusals.add(`${to?.machine} ${String(to?.key)} ${code}`),
    reserved(state, count: number) {
      state.held += count;
      this.cancel(state.mail);
      state.mail = this.effect('mail', [state.held], { done: 'mailed' });
      this.schedule(this.now + 300, 'giveUp');
    },
    giveUp(state) {
      if (this.cancel(state.mail)) state.mail = undefined;
    },
    mailed(state, held: number) {
      if (held === state.held && state.mail === undefined) state.stray++;
    },
  },
  effects: { mail: async (held: number) => held },
});

test('messages travel between machines, a refusal names its receiver, and a cancelled effect reports nothing', async () => {
  let [taken, refusals] = [0, ['']];
  await simulateMachine({
    machines: { order, stock },
    calls: { order: { place: (random) => [random.integer(1, 5)], giveUp: () => [] } },
    keys: { order: ['tea'] },
    effects: { mail: (held) => held },
    invariants: { order: { 'no stray report': ({ stray }) => stray === 0 } },
    atRest: {
      'the order holds what was taken'(states) {
        taken = states.stock.get('tea')?.taken ?? 0;
        refusals = [...states.order.get('tea')!.refusals];
        return states.order.get('tea')?.held === taken;
      },
    },
    seeds: 1,
  });
  expect([taken > 0, refusals]).toEqual([true, ['stock tea SOLD_OUT']]);
});

test('an effect that the simulator fails after its work has the outcome unknown', async () => {
  const worked = new Set<string>();
  const outcomes = new Set<unknown>();
  const payer = defineMachine({
    initial: () => ({ surelyUnpaid: '' }),
    commands: {
      pay() {
        this.effect('charge', [`${this.random()}`], { failed: 'declined' });
      },
      declined(state, { outcome }: Failure, payment: string) {
        outcomes.add(outcome);
        if (outcome === undefined) state.surelyUnpaid = payment;
      },
    },
    effects: { charge: (payment: string) => void worked.add(payment) },
  });
  await simulateMachine({
    machine: payer,
    calls: { pay: () => [] },
    effects: payer.effects!,
    invariants: { 'not charged': ({ surelyUnpaid }) => !worked.has(surelyUnpaid) },
    seeds: 1,
  });
  expect(outcomes).toEqual(new Set(['unknown', undefined]));
});

const placing = { calls: { order: { place: () => [1] as const } }, effects: { mail: () => 0 } };

test('a rule of a machine that gets only messages is checked', async () => {
  const invariants = { stock: { few: ({ taken }: { taken: number }) => taken < 2 } };
  await expect(simulateMachine({ ...placing, machines: { order, stock }, invariants })).rejects.toThrow(
    '"few" does not hold after the message reserve(1) on the key "tea" of stock',
  );
});

test('a message to a machine or a command that the application lacks fails the simulation', async () => {
  const lost = /^undelivered: the command place\(1\) .* of order sends stock.reserve/;
  await expect(simulateMachine({ ...placing, machines: { order, stok: stock } })).rejects.toThrow(lost);
  await expect(simulateMachine({ ...placing, machines: { order, stock: order } })).rejects.toThrow(lost);
});

test('a machine that is tested alone passes, and its lost messages are reported', async () => {
  using warn = vi.spyOn(console, 'warn').mockReturnValue();
  const { undelivered } = await simulateMachine({ machine: stock, calls: { reserve: () => [1] }, seeds: 1 });
  expect(Object.keys(undelivered ?? {})).toEqual(['order.reserved']);
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('order.reserved went nowhere'));
});

test('the options of several machines are checked by their names', async () => {
  // @ts-expect-error There is no such machine.
  await expect(simulateMachine({ machines: { stock }, calls: { stok: {} } })).rejects.toThrow('the machines stock');
  // @ts-expect-error There is no such command.
  await expect(simulateMachine({ machines: { stock }, calls: { stock: { x: () => [] } } })).rejects.toThrow(
    'calls.stock',
  );
  await expect(simulateMachine({ machines: { stock }, calls: {} })).rejects.toThrow('at least one command');
});

test('a stand-in streams into its instance, and each piece is stored once, through crashes, cancels and removals', async () => {
  const WHOLE = Array.from({ length: 12 }, (_, at) => `piece ${at} of the answer, `);
  let answers = 0;
  const chat = defineMachine({
    keyed: true,
    initial: () => ({ asking: '', pieces: 0, text: '' }),
    commands: {
      ask(state) {
        this.cancel(state.asking);
        Object.assign(state, { pieces: 0, text: '', asking: this.effect('model', [], { done: 'answered' }) });
      },
      piece(state, text: string) {
        state.pieces++;
        state.text += text;
      },
      answered: () => {
        answers++;
      },
      leave() {
        this.remove();
      },
    },
    queries: { pieces: (state) => state.pieces },
    effects: { async model(): Promise<void> {} },
  });
  await simulateMachine({
    machine: chat,
    calls: { ask: () => [], leave: () => [], pieces: () => [] },
    effects: {
      async model() {
        for (const piece of WHOLE.slice(await this.instance.pieces())) void this.instance.piece(piece);
      },
    },
    invariants: { 'pieces are in order': ({ pieces, text }) => text === WHOLE.slice(0, pieces).join('') },
    seeds: 3,
  });
  expect(answers).toBeGreaterThan(0);
});
