import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { bundleTable } from './browser-tables.js';
import { weighBundles } from './bundles.js';

test('every bundle for browsers builds, and its size is reported', async () => {
  const bundles = await weighBundles(fileURLToPath(new URL('../../', import.meta.url)));
  console.log(bundleTable(bundles).join('\n'));
  for (const { name, minified, gzip, brotli } of bundles) {
    expect(gzip, name).toBeLessThan(minified);
    expect(brotli, name).toBeLessThan(gzip);
  }
});
