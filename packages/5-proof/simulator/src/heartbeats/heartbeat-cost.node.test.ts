import { expect, test } from 'vitest';
import { measureHeartbeats } from './heartbeat-cost.js';

test(
  'an idle server sends eight heartbeats per second to each peer, and little else',
  { timeout: 120_000 },
  async () => {
    const { connections, messagesPerSecond } = await measureHeartbeats(5, 1);
    expect(connections).toBe(10);
    expect(messagesPerSecond / (5 * 4)).toBeCloseTo(8, 0);
  },
);
