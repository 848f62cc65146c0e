import { expect, test } from 'vitest';
import { LoadRates } from './load-rates.js';
import type { NodeLoad } from './node-load.js';

const load = (node: number, writes: number, reads: number): NodeLoad => ({
  node,
  labels: [],
  hears: [],
  cpu: 0,
  groups: [{ group: 1, writes, reads, bytes: 0 }],
});

test('rates are the differences of totals, over all nodes that serve reads; half of what was known before counts', () => {
  const rates = new LoadRates();
  rates.add([load(1, 100, 50), load(2, 90, 10)], 1_000);
  expect(rates.rates.size).toBe(0);
  rates.add([load(1, 300, 150), load(2, 300, 30)], 3_000);
  expect(rates.rates.get(1)).toEqual({ writes: 100, reads: 60 });
  rates.add([load(1, 300, 150), load(2, 300, 30)], 4_000);
  expect(rates.rates.get(1)).toEqual({ writes: 50, reads: 30 });
});

test('a node that was started again counts its reads from 0, and one that comes anew adds none of its past', () => {
  const rates = new LoadRates();
  rates.add([load(1, 0, 1_000)], 0);
  rates.add([load(1, 0, 10), load(2, 0, 5_000)], 1_000);
  expect(rates.rates.get(1)?.reads).toBe(10);
  rates.clear();
  expect(rates.rates.size).toBe(0);
});
