import { expect, test } from 'vitest';
import { FaultTally } from './lanes.js';

test('faults are counted by kind and variant, and a kind that never occurred shows as 0', () => {
  const tally = new FaultTally();
  tally.count('kill', 'leader');
  tally.count('kill', 'all');
  tally.count('kill', 'leader');
  tally.count('slow', 'one');
  expect(tally.of('kill')).toBe(3);
  expect(tally.of('pause')).toBe(0);
  expect(tally.text(['kill', 'pause', 'slow'])).toBe('kill 3 (all 1, leader 2), pause 0, slow 1 (one 1)');
});
