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

test('rates are moving averages of counter differences, with reads summed over all nodes', () => {
  const rates = new LoadRates();
  rates.add([load(1, 100, 50), load(2, 90, 10)], 1_000);
  expect(rates.rates.size).toBe(0);
  rates.add([load(1, 300, 150), load(2, 300, 30)], 3_000);
  expect(rates.rates.get(1)).toEqual({ writes: 100, reads: 60 });
  rates.add([load(1, 300, 150), load(2, 300, 30)], 4_000);
  expect(rates.rates.get(1)).toEqual({ writes: 50, reads: 30 });
});

test('a restarted node counts its reads from 0, and the earlier reads of a new node are ignored', () => {
  const rates = new LoadRates();
  rates.add([load(1, 0, 1_000)], 0);
  rates.add([load(1, 0, 10), load(2, 0, 5_000)], 1_000);
  expect(rates.rates.get(1)?.reads).toBe(10);
  rates.clear();
  expect(rates.rates.size).toBe(0);
});
