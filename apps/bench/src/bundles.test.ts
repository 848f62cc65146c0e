import { expect, test } from 'vitest';
import { CLIENT_BUNDLE, sizeKiB } from './bundles.js';

test('flotilla/client is within its size budget', async () => {
  const { gzip } = await sizeKiB(CLIENT_BUNDLE);
  expect(gzip).toBeLessThanOrEqual(CLIENT_BUNDLE.budgetKiB);
});
