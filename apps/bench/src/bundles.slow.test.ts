import { expect, test } from 'vitest';
import { BUNDLES } from './bundles.js';
import { parseFlags } from './figures/measurement.js';
import { numberIn, tableText } from './figures/table.js';

test('every bundle for browsers builds, and its size is reported', async () => {
  const table = await BUNDLES.measure(parseFlags(BUNDLES, []));
  console.log(tableText(table, { pad: true }));
  for (const row of table.rows) {
    expect(numberIn(row, 'gzip'), JSON.stringify(row['bundle'])).toBeLessThan(numberIn(row, 'minified'));
    expect(numberIn(row, 'brotli'), JSON.stringify(row['bundle'])).toBeLessThan(numberIn(row, 'gzip'));
  }
});
