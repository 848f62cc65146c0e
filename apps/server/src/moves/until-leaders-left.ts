import { type FlotillaClient, groupsOf } from '@flotilla/client/internal';
import { delay } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import { interruption } from '../cli/connection.js';

const POLL_MS = 250;
/** The wait ends if no group has got another leader for this long (ms). */
const STALLED_MS = 15_000;

/** Waits while the leaders leave a node. Resolves to the groups that it still leads. */
export async function untilLeadersLeft(
  { admin }: FlotillaClient,
  node: number,
  timeoutMs: number = Infinity,
): Promise<number[]> {
  const signal = interruption();
  const endMs = systemRuntime.now() + timeoutMs;
  for (let [fewest, stalledAtMs] = [Infinity, 0]; ;) {
    const groups = groupsOf(await admin.statuses({ signal }));
    const led = groups.flatMap(({ group, leader }) => (leader === node ? group : []));
    const nowMs = systemRuntime.now();
    if (led.length < fewest) [fewest, stalledAtMs] = [led.length, nowMs + STALLED_MS];
    if (led.length === 0 || nowMs >= Math.min(endMs, stalledAtMs)) return led;
    await delay(systemRuntime, POLL_MS, signal);
  }
}
