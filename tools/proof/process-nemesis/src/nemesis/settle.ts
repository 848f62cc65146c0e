import type { ServerStatus } from '@flotilla/fleet';
import type { Testbed } from '../processes/testbed.js';
import type { Operator } from './operator.js';

/**
 * Ends all faults: heals all connections, starts all processes, completes membership changes, and restores the original
 * number of members. Then waits until the cluster has settled.
 *
 * @throws an error that says what is missing after `deadlineMs`
 */
export async function settle(fleet: Testbed, operator: Operator, deadlineMs: number): Promise<ServerStatus[]> {
  const signal = AbortSignal.timeout(deadlineMs);
  const begun = performance.now();
  fleet.network.heal();
  for (const server of fleet.list) {
    server.resume();
    await server.disk.free(server.pid);
    if (server.isTaken) server.start({ seeds: operator.seeds });
  }
  const isDone =
    (await operator.finish(signal)) &&
    (await removeExtraMembers(fleet, operator, signal)) &&
    (await operator.sweep(signal));
  if (!isDone) {
    const last = operator.errors.slice(-3).join('; ');
    throw new Error(`timed out after ${Math.round(deadlineMs / 1_000)} s: completing the membership change: ${last}`);
  }
  return await fleet.healthy(Math.max(1_000, deadlineMs - (performance.now() - begun)));
}

async function removeExtraMembers(fleet: Testbed, operator: Operator, signal: AbortSignal): Promise<boolean> {
  for (;;) {
    const taken = fleet.list.filter((server) => server.isTaken);
    const last = taken.at(-1);
    if (last === undefined || taken.length <= fleet.members) return true;
    // A process that is not a member yet cannot be removed: it first joins.
    if (!(await operator.join(last, signal)) || !(await operator.remove(last, signal))) return false;
  }
}
