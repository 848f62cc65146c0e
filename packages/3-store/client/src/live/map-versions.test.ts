import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { MapVersions } from './map-versions.js';

const filled = (size: number) => new Map(Array.from({ length: size }, (_, at) => [`k${at}`, { at }]));

test.each([10, 1_010])('each version of %i keys reads as a Map with the same changes, also later', async (size) => {
  const change = fc.tuple(fc.integer({ min: size - 10, max: size + 70 }), fc.boolean());
  const property = fc.property(fc.array(fc.array(change), { minLength: 12, maxLength: 25 }), (steps) => {
    const [versions, model] = [new MapVersions<object>(), filled(size)];
    versions.apply(model);
    const seen = steps.map((step) => {
      const changes = new Map(step.map(([at, isPut]) => [`k${at}`, isPut ? { at: -at } : undefined]));
      for (const [key, value] of changes) {
        if (value === undefined) model.delete(key);
        else model.set(key, value);
      }
      return { version: versions.apply(changes), wanted: new Map(model), keys: [...changes.keys()] };
    });
    expect(new Set(seen.map(({ version }) => version)).size).toBe(steps.length);
    for (const { version, wanted, keys } of seen) {
      const read = (map: ReadonlyMap<string, object>): string => {
        const visited: unknown[] = [];
        map.forEach((value, key) => visited.push(key, value));
        const found = keys.map((key) => [map.has(key), map.get(key)]);
        return JSON.stringify([
          map instanceof Map,
          map.size,
          [...map],
          [...map.keys()],
          [...map.values()],
          visited,
          found,
        ]);
      };
      expect(read(version)).toBe(read(wanted));
    }
  });
  await fc.assert(property, { numRuns: 5 });
});

test('a change of a large map does not copy its keys', () => {
  const versions = new MapVersions<object>();
  const base = versions.apply(filled(10_000)) as Map<string, object>;
  let walks = 0;
  base[Symbol.iterator] = () => (walks++, base.entries());
  for (let at = 0; at < 100; at++) versions.apply(new Map([[`k${at}`, {}]]));
  expect([walks, versions.latest.size]).toEqual([0, 10_000]);
});
