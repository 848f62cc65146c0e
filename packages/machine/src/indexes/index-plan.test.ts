import { expect, test } from 'vitest';
import { type Holding, planOf } from './index-plan.js';

const OLD: Holding = {
  index: 'i',
  text: '',
  edition: '0000000a',
  madeAtMs: 0,
  movedAtMs: 0,
  claimsMain: true,
  usesSide: false,
  hasMain: false,
};
const NEW: Holding = { ...OLD, edition: '0000000b', madeAtMs: 5 };

function placesOf(own: Holding, other: Holding) {
  const { places } = planOf(
    1,
    1,
    new Map([
      [1, [own]],
      [2, [other]],
    ]),
  );
  return places.map(({ name, edition, holders }) => [name, edition, holders]);
}

test('the oldest edition gets the main place, unless another has moved there while it was away', () => {
  expect(placesOf(OLD, NEW)).toEqual([
    ['i', '0000000a', undefined],
    ['i.0000000b', '0000000b', [2]],
  ]);
  expect(placesOf(OLD, { ...NEW, movedAtMs: 9 })).toEqual([
    ['i', '0000000b', [2]],
    ['i.0000000a', '0000000a', undefined],
  ]);
});
