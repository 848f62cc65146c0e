import { describe, expect, test } from 'vitest';
import { manualRuntime } from '../../../../1-basics/runtime/test/real-io.js';
import { multiplexOptions } from './carrier-options.js';

const KEEP_ALIVE = { intervalMs: 5, missedMax: 3 };
const invalid = expect.objectContaining({ code: 'InvalidConfig' });

describe('options of carriers', () => {
  test('have defaults, and can turn keep-alive off', () => {
    const options = multiplexOptions({ runtime: manualRuntime() }, KEEP_ALIVE);
    expect(options).toMatchObject({
      keepAlive: KEEP_ALIVE,
      limits: { connectionsMax: 4_096 },
      metrics: { malformed: 0 },
    });
    expect(multiplexOptions({ runtime: manualRuntime(), keepAlive: 'off' }, KEEP_ALIVE).keepAlive).toBeUndefined();
    expect(multiplexOptions({ runtime: manualRuntime() }, KEEP_ALIVE).metrics).not.toBe(options.metrics);
  });

  test('invalid keep-alive settings and limits are refused', () => {
    for (const keepAlive of [
      { intervalMs: 0, missedMax: 3 },
      { intervalMs: 5, missedMax: 0 },
      { intervalMs: Number.NaN, missedMax: 3 },
    ]) {
      expect(() => multiplexOptions({ runtime: manualRuntime(), keepAlive }, KEEP_ALIVE)).toThrow(invalid);
    }
    expect(() => multiplexOptions({ runtime: manualRuntime(), limits: { connectionsMax: 0 } }, KEEP_ALIVE)).toThrow(
      invalid,
    );
  });
});
