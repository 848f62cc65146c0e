import { expect, test } from 'vitest';
import { checkLatency } from './latency.js';

test.each([
  [1, 0],
  [2, 1],
])('%i of 100 puts above three times the quiet p99: %i problems', (slow, problems) => {
  const latencies = Array.from({ length: 100 }, (_, at) => (at < slow ? 31 : 30));
  expect(checkLatency({ quiet: [10], byAct: new Map([['act', latencies]]) }).problems).toHaveLength(problems);
});
