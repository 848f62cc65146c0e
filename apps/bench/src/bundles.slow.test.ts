import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { BUNDLES, sizeKiB, TABS_BUNDLE } from './bundles.js';
import { parseFlags } from './figures/measurement.js';
import { numberIn, tableText } from './figures/table.js';

test('every bundle for browsers builds, and its size is reported', async () => {
  const table = await BUNDLES.measure(parseFlags(BUNDLES, []));
  console.log(tableText(table, { pad: true }));
  for (const row of table.rows) {
    expect(numberIn(row, 'gzip'), String(row['bundle'])).toBeLessThan(numberIn(row, 'minified'));
    expect(numberIn(row, 'brotli'), String(row['bundle'])).toBeLessThan(numberIn(row, 'gzip'));
  }
});

test('flotilla/browser is within its size budget, and within 2 % of the sizes that the guide states', async () => {
  const { minified, gzip } = await sizeKiB(TABS_BUNDLE);
  expect(gzip).toBeLessThanOrEqual(TABS_BUNDLE.budgetKiB);
  const guide = await readFile(new URL('../../../docs/guide/tabs.md', import.meta.url), 'utf8');
  const stated = Array.from(guide.matchAll(/([\d,]+) KiB/g), ([, size = '']) => Number(size.replaceAll(',', '')));
  expect(stated).toHaveLength(2);
  for (const [at, size] of [minified, gzip].entries())
    expect(Math.abs(Number(stated[at]) / size - 1)).toBeLessThan(0.02);
});
