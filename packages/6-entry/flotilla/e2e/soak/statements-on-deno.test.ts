import { expect, test } from 'vitest';
import { connect } from '../../src/index.js';
import { cannotMeasure, growthOf, measuredMembers, type Shop, type Usage } from './measured-members.js';

test.skipIf(cannotMeasure)('on Deno, statements leave nothing in memory', async () => {
  const { seeds, measure } = await measuredMembers('deno', [false]);
  await using client = await connect(seeds);
  const shop = client.machine<Shop>('shop').of('one', { timeoutMs: 120_000 });
  await shop.sell(1);
  const samples: Usage[] = [];
  for (let round = 0; round < 12; round++) {
    for (let call = 0; call < 60; call++) await shop.read(100);
    samples.push(...(await measure()));
  }
  // 126,000 statements lie between these. Each `database.function` would keep 56 bytes of heap, and 110 in all.
  const [early, late] = [samples.slice(1, 4), samples.slice(10)];
  expect(growthOf(early, late, 'heap')).toBeLessThan(2_000_000);
  expect(growthOf(early, late, 'native')).toBeLessThan(4_000_000);
});
