import { VSHARD_COUNT } from '@flotilla/routing';
import { storedKeyOfTenant, vshardOfTenant } from '@flotilla/tenants/internal';
import { expect, test } from 'vitest';
import { COPY, copyPrefix } from '../format/entries.js';
import { IndexEntries } from '../store/index-entries.js';
import { followSplits } from './moved-tenants.js';

test('the copy of a tenant goes to the group that has it now, so its pages are neither dropped nor stored again', () => {
  const [entries, keys] = [new IndexEntries(), ['a', 'b', 'c']];
  for (const [version, key] of keys.entries())
    entries.set(copyPrefix(1) + storedKeyOfTenant(key), COPY, { version, pages: 1, sum: 0 });
  const vshards = Array.from({ length: VSHARD_COUNT }, () => 1)
    .with(vshardOfTenant('b'), 2)
    .with(vshardOfTenant('c'), 3);
  followSplits(entries, { groups: [1, 2, 3], vshards });
  const versionsIn = (group: number) =>
    keys.flatMap((key) => entries.get(copyPrefix(group) + storedKeyOfTenant(key), COPY)?.version ?? []);
  expect([1, 2, 3].map(versionsIn)).toEqual([[0], [1], [2]]);
});
