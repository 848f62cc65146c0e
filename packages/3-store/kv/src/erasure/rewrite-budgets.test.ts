import type { MemberServices } from '@flotilla/cluster/internal';
import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test, vi } from 'vitest';
import type { EndpointContext } from '../endpoint/endpoint-context.js';
import { StorageQuota } from '../quota/storage-quota.js';
import type { ClaimAnswer, QuotaClaim } from './erasure-requests.js';
import { RewriteBudgets } from './rewrite-budgets.js';

/** Node 1, with two groups and a quota. Its reads end only when the test ends them. Node 2 sends no heartbeats. */
function member(limit = 1_000) {
  const [quota, world] = [new StorageQuota(), new VirtualWorld()];
  const runtime = world.createRuntime();
  quota.limit([{ quota: 'data', limit }]);
  const reads: { ready(): void; failed(slot: number, error: { code: string }): void }[] = [];
  const stopped = new AbortController();
  const node = {
    nodeId: 1,
    routing: () => ({ groups: new Map([[1, { voters: [1, 2] }]]) }),
    submitRead: (_: number, read: (typeof reads)[0]) => void reads.push(read),
  };
  let serve: (claim: QuotaClaim) => Promise<ClaimAnswer>;
  const peers = { isAlive: () => false, isReachable: () => true, call: vi.fn() };
  const services = { peers, serveRequests: (_: unknown, handler: typeof serve) => void (serve = handler) };
  const context = { groups: { quota, groups: () => [1, 2] }, node, runtime };
  const budgets = new RewriteBudgets(
    context as unknown as EndpointContext,
    services as unknown as MemberServices,
    stopped.signal,
  );
  const claim = (group = 1) => serve({ group, bytes: 100, hasWritten: true });
  return { quota, world, runtime, reads, peers, budgets, claim, stopped };
}

test('a follower grants no space until it has caught up in all its groups', async () => {
  const { quota, world, reads, claim } = member();
  await claim();
  reads[0]!.ready();
  await world.advance(5_000);
  expect(await claim()).toMatchObject({ fits: false, hasRivals: true });
  quota.stored(2, { heapBytes: 0, valueBytes: 750 });
  reads[1]!.ready();
  await world.advance(200);
  const answers = await Promise.all([1, 2, 3].map(claim));
  expect([answers.map(({ fits }) => fits), reads.length]).toEqual([[true, true, false], 2]);
});

test('a follower without a leader has not caught up, and asks again until it stops', async () => {
  const { world, reads, claim, stopped } = member();
  await claim();
  reads[0]!.failed(0, { code: 'GroupStopped' });
  for (const at of [1, 2]) {
    reads[at]!.failed(0, { code: 'NotLeader' });
    await world.advance(1_000);
    expect([(await claim()).fits, reads.length]).toEqual([false, at + 2]);
  }
  reads[3]!.failed(0, { code: 'NotLeader' });
  stopped.abort();
  await world.advance(10_000);
  expect(reads).toHaveLength(4);
});

test('a leader that is stuck in another group waits for a minute, once', async () => {
  const { world, runtime, peers, budgets } = member();
  peers.call.mockResolvedValue({ fits: true });
  const budget = budgets.of(1, vi.fn(), new AbortController().signal);
  const begunAt = runtime.now();
  for (const seconds of [60, 80]) {
    await world.settle(
      budget.use(10, async () => undefined),
      { deadlineMs: 100_000 },
    );
    expect(Math.floor((runtime.now() - begunAt) / 1_000)).toBe(seconds);
    await world.advance(20_000);
  }
});

test('a leader asks a member that has paused, but only until that has failed to answer', async () => {
  const { world, runtime, peers, budgets } = member(Infinity);
  const compact = vi.fn();
  const budget = budgets.of(1, compact, new AbortController().signal);
  const step = () => world.settle(budget.use(10, async () => undefined));
  peers.call.mockImplementation(() => delay(runtime, 2_000).then(() => ({ fits: true, isTight: true })));
  await step();
  expect(compact).toHaveBeenCalledOnce();
  peers.call.mockReset().mockRejectedValue(new Error('no answer'));
  expect([await step(), await step()]).toEqual([true, true]);
  expect(peers.call).toHaveBeenCalledOnce();
});
