import { expect, test } from 'vitest';
import { drawSlowLinkPlan, FAST_LINK as FAST, type SlowLinkPlan } from './slow-link-plan.js';
import { SlowLinkRun } from './slow-link-run.js';

const MIB = 1_048_576;

/** The corners of the plans. `.ci/run --full` draws many more. */
test.for<readonly [string, Partial<SlowLinkPlan>]>([
  ['the slowest and farthest servers', { betweenServers: { mbit: 1, roundTripMs: 300 }, groups: 1, values: 2 }],
  ['the slowest and farthest client', { toClient: { mbit: 1, roundTripMs: 2_000 } }],
  ['many groups in three regions', { betweenServers: { mbit: 20, roundTripMs: 80 }, groups: 8, values: 6 }],
  ['a flood of short values', { betweenServers: { mbit: 2, roundTripMs: 150 }, valueBytes: 2_000, values: 300 }],
  [
    'links that were fast a moment ago',
    { betweenServers: { mbit: 2, roundTripMs: 80 }, toClient: { mbit: 5, roundTripMs: 2_000 }, slowsDown: true },
  ],
  ['a burst that the leader admits just as its links slow down', { ...drawSlowLinkPlan(20), seed: 21, nodes: 3 }],
])('calls finish in proportionate time, and leaders and locks stay, with %s', async ([, corner]) => {
  const usual = { nodes: 3, groups: 3, betweenServers: FAST, toClient: FAST, valueBytes: MIB, values: 1 };
  const { violation } = await new SlowLinkRun({ ...drawSlowLinkPlan(1), ...usual, slowsDown: false, ...corner }).run();
  expect(violation).toBeUndefined();
});
