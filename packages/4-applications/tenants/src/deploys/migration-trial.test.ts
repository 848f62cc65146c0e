import { expect, test } from 'vitest';
import { sampleOf, withOtherSchemas } from './migration-trial.js';

test.for<[string, number[], number[]]>([
  ['all of a few', [9, 3], [3, 9]],
  [
    'five of the larger half, without a large one',
    [...Array.from({ length: 18 }, (_, at) => at + 1), 9_000],
    [10, 12, 14, 16, 18],
  ],
  ['large ones where there are hardly any others', [2, 20_000, 9_000, 300_000], [2, 9_000, 20_000]],
])('a trial takes %s', ([, sizes, taken]) => {
  expect(sampleOf(sizes.map((pages) => ({ key: '', pages, schema: 1 }))).map(({ pages }) => pages)).toEqual(taken);
});

test('it also takes the smallest tenant for each other list of migrations, up to ten', () => {
  const tenants = Array.from({ length: 40 }, (_, at) => ({ key: '', pages: 40 - at, schema: Math.floor(at / 2) }));
  const taken = withOtherSchemas(tenants, tenants.slice(-1)).map(({ pages }) => pages);
  expect(taken).toEqual([3, 5, 7, 9, 11, 13, 15, 17, 19, 21]);
});

test('it takes a tenant that has more migrations than its list', () => {
  const tenants = [1, 1, 2].map((migrations, at) => ({ key: `${at}`, pages: 1, schema: 7, migrations }));
  expect(withOtherSchemas(tenants, tenants.slice(0, 1))).toEqual([tenants[2]]);
});
