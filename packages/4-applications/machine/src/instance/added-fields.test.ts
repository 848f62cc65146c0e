import { expect, test } from 'vitest';
import { defineMachine } from '../define-machine.js';
import { AddedFields } from './added-fields.js';

interface State {
  coupon?: string;
  points?: number;
  address: { zip?: string };
}

const initial = (): State => ({ coupon: 'new', points: 0, address: { zip: '' } });

test('a state of release 0.6 has no note, and gets only the outer fields that no command can have deleted', () => {
  const filled = (use: (state: State, name: 'points') => unknown): object =>
    new AddedFields(defineMachine({ initial, commands: { use } })).filled({
      value: { address: {} },
      deleted: undefined,
    });
  expect(filled((state) => delete state.coupon)).toStrictEqual({ points: 0, address: {} });
  expect(filled((state, name) => delete state[name])).toStrictEqual({ address: {} });
});

test('generated keys are data, and a reader gets no generated value that is not stored', () => {
  let calls = 0;
  const generated = () => ({
    columns: { [`column ${calls++}`]: {} },
    days: { '2030-01-02': 0 },
    id: calls,
    createdAt: new Date(1_800_000_000_001),
    epoch: new Date(0),
    [`key ${calls}`]: 0,
  });
  const fields = new AddedFields(defineMachine({ initial: generated, commands: {} }));
  const old = { value: { columns: {}, days: {} }, deleted: [] };
  expect(fields.filled(old, true)).toStrictEqual({ ...old.value, epoch: new Date(0) });
  expect(fields.filled(old)).toStrictEqual({
    ...old.value,
    id: calls,
    createdAt: expect.any(Date),
    epoch: new Date(0),
  });
});

test('a value that has changed since the machine was defined is generated', () => {
  let clock = 'early';
  const fields = new AddedFields(defineMachine({ initial: () => ({ id: clock }), commands: {} }));
  clock = 'late';
  expect(fields.filled({ value: {}, deleted: [] }, true)).toStrictEqual({});
});
