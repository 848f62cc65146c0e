import { expect, test } from 'vitest';
import { run } from './run.js';

test('three servers grow to six, one dies, a hot vShard moves, one is drained: clients and watches miss nothing', async () => {
  const { code, stdout } = await run('growth-main', '--light', '--no-latency');
  expect(code, stdout).toBe(0);
  expect(stdout).toMatch(/[1-9]\d* operations: linearizable.* [1-9]\d* events/);
}, 600_000);
