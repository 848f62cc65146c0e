import { expect, test, vi } from 'vitest';
import { manualRuntime } from '../../../../1-basics/runtime/test/real-io.js';
import { memoryPlace, signal } from '../../test/memory-place.js';
import { OpenSeries } from './open-series.js';
import { OUTPUT_LIMITS, RunOutput } from './run-output.js';

test('after an index has failed, no later one is written, since it could name the lost one as its parent', async () => {
  const { place, objects, seriesAt } = memoryPlace();
  const numbers = { claim: async () => ({ number: 1, token: '0'.repeat(16) }), confirm: async () => undefined };
  const output = new RunOutput(new OpenSeries(seriesAt(1)), {
    numbers,
    limits: OUTPUT_LIMITS,
    runtime: manualRuntime(),
    signal,
  });
  const failure = new Error('the store is away');
  vi.spyOn(place.store, 'put').mockRejectedValueOnce(failure);
  await expect(output.saveProgress()).rejects.toBe(failure);
  await expect(output.writeIndex('point', 0, undefined)).rejects.toBe(failure);
  expect(objects.size).toBe(0);
});
