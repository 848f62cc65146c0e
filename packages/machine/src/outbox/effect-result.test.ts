import { expect, test } from 'vitest';
import { storedResultOf } from './effect-result.js';

class Charge {
  readonly id = 7n;
  readonly at = new Date(5);
  readonly self: unknown = this;
  readonly refund = (): void => undefined;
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
  ['a value with toJSON', { price: { toJSON: () => '1.50' } }, { price: '1.50' }],
  ['a value that throws when it is read', unreadable, undefined],
  ['a large value', 'x'.repeat(140_000), undefined],
  ['a value too deep for the arguments of done', nested(100, (inner) => [inner]), undefined],
])('%s is changed for done, and is not a failure', (_, returned, result) => {
  expect(storedResultOf(returned)).toEqual({
    result,
    change: expect.any(String),
    ...(result === undefined && { isLost: true }),
  });
});
