import { expect, test } from 'vitest';
import { type Holding, planOf } from './index-plan.js';

const OLD: Holding = {
  index: 'i',
  text: '',
  indexVersion: '0000000a',
  madeAtMs: 0,
  movedAtMs: 0,
  claimsMain: true,
  usesSide: false,
  hasMain: false,
};
const NEW: Holding = { ...OLD, indexVersion: '0000000b', madeAtMs: 5 };

function locationsOf(own: Holding, other: Holding) {
  const { locations } = planOf(
    1,
    1,
    new Map([
      [1, [own]],
      [2, [other]],
    ]),
  );
  return locations.map(({ name, indexVersion, holders }) => [name, indexVersion, holders]);
}

test('the oldest version gets the main location, unless another has moved there while it was away', () => {
  expect(locationsOf(OLD, NEW)).toEqual([
    ['i', '0000000a', undefined],
    ['i.0000000b', '0000000b', [2]],
  ]);
  expect(locationsOf(OLD, { ...NEW, movedAtMs: 9 })).toEqual([
    ['i', '0000000b', [2]],
    ['i.0000000a', '0000000a', undefined],
  ]);
});
