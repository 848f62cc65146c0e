import { sizeOf, SMALL_BYTES_MAX } from '@flotilla/machine-format/internal';
import { expect, test } from 'vitest';
import { SmallCopier } from './small-copy.js';

const timeOf = (at: number) => 1.8e12 + at * 1_013;

// A larger copy could be stored whole by each command, and a smaller proxy would break `structuredClone`.
test.each<[string, (places: number[]) => object]>([
  ['small integers', (places) => places.map(() => 7)],
  ['times', (places) => places.map(timeOf)],
  ['fractions', (places) => places.map(Math.sin)],
  ['bigints', (places) => places.map((at) => 2n ** 62n + BigInt(at))],
  ['bytes', (places) => places.map(() => new Uint8Array(3))],
  ['records', (places) => places.map((at) => ({ at: timeOf(at), name: 'x', tags: [true] }))],
  ['fields', (places) => Object.fromEntries(places.map((at) => [`key${at}`, timeOf(at)]))],
  ['dates in a Set', (places) => new Set(places.map((at) => new Date(timeOf(at))))],
  ['entries of a Map', (places) => new Map(places.map((at) => [at, 1]))],
])('%s are copied exactly as long as they are small', (_, partOf) => {
  const withCount = (count: number) => partOf(Array.from({ length: count }, (_, at) => at));
  let count = 0;
  for (let step = SMALL_BYTES_MAX; step >= 1; step /= 2)
    if (sizeOf(withCount(count + step)) <= SMALL_BYTES_MAX) count += step;
  expect(new SmallCopier().copy(withCount(count))).toEqual(withCount(count));
  expect(new SmallCopier().copy(withCount(count + 1))).toBeUndefined();
});
