import type { NodeMemory } from '@flotilla/routing';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import type { EndpointContext } from './endpoint-context.js';
import { groupsWithSessions } from './kv-node.js';
import { MemoryMonitor } from './memory-monitor.js';

test('a machine over bytes counts for the placement of replicas, but does not use up the quota', () => {
  const groups = groupsWithSessions();
  let measure: (() => NodeMemory) | undefined;
  const node = {
    groupLoads: () => [1, 2].map((group) => ({ group, logBytes: 0, logHeapBytes: 0, stateBytes: 600 })),
    measureMemory: (given: () => NodeMemory) => (measure = given),
    reportQuota: () => undefined,
  };
  const context = {
    node,
    groups,
    runtime: new VirtualWorld({ seed: 1 }).createRuntime(),
  } as unknown as EndpointContext;
  const monitor = new MemoryMonitor(context, { quotaBytes: 1_000, hearsOtherQuotas: false, counted: () => undefined });
  const memory = measure?.();
  monitor.stop();
  expect(memory?.quotas).toEqual([{ quota: 'data', used: 1_200, limit: 1_000 }]);
  expect(memory?.replicas.get(1)?.get('data')).toBe(600);
  expect(groups.quota.state).not.toBe('exceeded');
});
