import { expect, test } from 'vitest';
import { CallCounts } from './call-counts.js';

test('the busiest tenant is the one with the most calls, or with the longest time', () => {
  const busiest = (['calls', 'runMs'] as const).map((by) => {
    const counts = new CallCounts(by, 4);
    for (const key of ['often', 'long', 'often']) counts.add(key, key === 'long' ? 50 : 1);
    expect([counts.of('often'), counts.of('idle')]).toEqual([
      { calls: 2, runMs: 2 },
      { calls: 0, runMs: 0 },
    ]);
    return counts.busiest()[0];
  });
  expect(busiest).toEqual(['often', 'long']);
});

test.each(['calls', 'runMs'] as const)(
  'among countless tenants, memory is bounded and a late one is found: %s',
  (by) => {
    const counts = new CallCounts(by, 50);
    for (let call = 0; call < 500; call++) counts.add(`early ${call % 50}`, 1);
    for (let call = 0; call < 10_000; call++) counts.add(call % 20 === 0 ? 'hot' : `once ${call}`, 1);
    expect(counts.busiest().length).toBeLessThanOrEqual(100);
    expect(counts.busiest()[0]).toBe('hot');
    expect(counts.of('hot').calls).toBeGreaterThanOrEqual(500 - 10_500 / 50);
  },
);
