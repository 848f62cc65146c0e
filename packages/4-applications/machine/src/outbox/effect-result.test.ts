import { expect, test } from 'vitest';
import { defineMachine } from '../define-machine.js';
import { needsResult, storedResultOf, resultForDone } from './effect-result.js';

class Charge {
  readonly id = 7n;
  readonly at = new Date(5);
  readonly self: unknown = this;
  readonly refund = (): void => undefined;
}
class Receipt {
  readonly cents = 150;
  get euros(): number {
    return this.cents / 100;
  }
}
const unreadable = {
  toJSON(): never {
    throw new Error('no');
  },
};
const nested = (depth: number, wrap: (inner: unknown) => unknown): unknown =>
  depth === 0 ? 1 : wrap(nested(depth - 1, wrap));

test.each([
  ['an instance of a class', [new Charge()], [{ id: 7n, at: new Date(5) }]],
  [
    'an answer with the insides of its library',
    { data: {}, request: new Receipt(), config: { signal: new WeakMap() } },
    { data: {}, request: { cents: 150 }, config: { signal: {} } },
  ],
  ['a value with toJSON', { price: { toJSON: () => '1.50' } }, { price: '1.50' }],
])('%s is copied for done', (_, returned, result) => {
  expect(storedResultOf(returned, [])).toMatchObject({ result, isCopy: true, isLost: false });
});

test.each([
  ['a value that throws when it is read', unreadable, [], 'InvalidArgument'],
  ['a Response', new Response('paid'), [], 'InvalidArgument'],
  ['promises in a list', [Promise.resolve(1)], [], 'InvalidArgument'],
  ['a Float32Array at any depth', { data: [{ vector: Float32Array.of(1) }] }, [], 'InvalidArgument'],
  ['an instance with an inherited getter', new (class extends Receipt {})(), [], 'InvalidArgument'],
  ['a function', () => 1, [], 'InvalidArgument'],
  ['a value too deep for the arguments of done', nested(100, (inner) => [inner]), [], 'InvalidArgument'],
  ['shared objects', nested(40, (inner) => [inner, inner]), [], 'LimitExceeded'],
  ['shared objects beside a class', [new Charge(), nested(40, (inner) => [inner, inner])], [], 'LimitExceeded'],
  ['a large value', 'x'.repeat(1_050_000), [], 'LimitExceeded'],
  ['a value that is too large beside the arguments', 'x'.repeat(1_000_000), ['y'.repeat(50_000)], 'LimitExceeded'],
])('%s cannot reach done', (_, returned, args, code) => {
  expect(storedResultOf(returned, args)).toMatchObject({ isLost: true, code });
});

const machine = defineMachine({
  initial: () => ({ seen: [] as unknown[] }),
  commands: {
    reads: (state, result: unknown) => void state.seen.push(result),
    readsId: (state, result: { id: number }) => void state.seen.push(result.id),
    picksId: (state, { id }: { id: number }) => void state.seen.push(id),
    takesAll: (state, ...all: unknown[]) => void state.seen.push(all),
    takesNothing: (state) => void state.seen.push(0),
    skips: (state, _result: unknown, id: number) => void state.seen.push(id),
    divides(state, _: unknown, id: number) {
      /* _ is not needed. */
      state.seen.push('order_state', id / 2);
    },
    checks(state, result: unknown) {
      state.seen.push(this.resultLost === true ? 'lost' : result);
    },
  },
});

test.each([
  ['reads', undefined, true],
  ['takesAll', undefined, true],
  ['isMissing', undefined, true],
  ['takesNothing', 'reads', false],
  ['skips', 'reads', false],
  ['divides', 'reads', false],
  ['checks', undefined, false],
  ['checks', 'reads', true],
])('with done %s and failed %s, the need for the result is %s', (done, failed, isNeeded) => {
  const item = { id: 'a', name: 'read', args: [], createdAtMs: 0, failures: 0, done, failed };
  expect(needsResult(machine, item)).toBe(isNeeded);
});

test.each([
  ['skips', 100_000, false],
  ['skips', 200_000, true],
  ['reads', 200_000, false],
  ['checks', 200_000, false],
])('with done %s, leaving out a result of %i bytes is %s', (done, length, isLost) => {
  const item = { id: 'a', name: 'read', args: [], createdAtMs: 0, failures: 0, done };
  expect(resultForDone(storedResultOf('x'.repeat(length), []), machine, item).isLost).toBe(isLost);
});

test.each([
  ['reads', 'res', true],
  ['takesAll', 'res', true],
  ['readsId', 'id', true],
  ['readsId', 'res', false],
  ['picksId', 'res', false],
])('with done %s, the loss of a result whose property %s lacks its data is %s', (done, name, isLost) => {
  const item = { id: 'a', name: 'read', args: [], createdAtMs: 0, failures: 0, done };
  expect(resultForDone(storedResultOf({ [name]: new Headers() }, []), machine, item).isLost).toBe(isLost);
});
