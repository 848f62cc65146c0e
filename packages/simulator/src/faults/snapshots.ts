import type { Timer } from '@flotilla/runtime';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import type { SimulatedNode } from '../world/simulated-node.js';
import { activeFaults, undoFault } from './active/active-faults.js';
import type { Fault } from './fault.js';
import { drawAction, drawMachine, drawNamedMachine, targetMachine } from './fault-builders.js';

const POLL_MS = 100;

/** Isolates a follower until it needs a snapshot to catch up, or until a timeout. */
export const heldBackFollower: Fault = {
  kind: 'held-back-follower',
  family: 'snapshot',
  everyMs: 20_000,
  draw: drawAction({ target: drawNamedMachine, lastsMs: [5_000, 60_000] }),
  inject: (cluster, action) => {
    const node = targetMachine(cluster, action.target);
    if (node === undefined || !node.isUp) return;
    const active = activeFaults(cluster);
    active.links.isolate(action, node.name, () => undefined);
    let timer: Timer | undefined;
    const poll = (): void => {
      if (!isBehindCompaction(cluster, node)) {
        timer = cluster.director.setTimer(POLL_MS, poll);
        return;
      }
      active.tookEffect(action);
      active.links.heal(action);
    };
    poll();
    active.undoLater(action, () => {
      timer?.cancel();
      active.links.heal(action);
    });
  },
  heal: undoFault,
};

/** Maximum time between the two snapshots, in virtual ms. */
const APART_MS = 40;

/** Forces two snapshots in quick succession, so that the first may still be in transfer. */
export const snapshotNow: Fault = {
  kind: 'snapshot-now',
  family: 'snapshot',
  everyMs: 5_000,
  draw: drawAction({ target: drawMachine, amount: (prng, scope) => prng.integer(0, scope.groups) }),
  inject: (cluster, action) => {
    const node = targetMachine(cluster, action.target);
    const take = async (): Promise<void> => {
      await node?.running?.snapshotNow(action.amount);
      if (node?.running !== undefined) activeFaults(cluster).tookEffect(action);
    };
    if (node?.running === undefined) return;
    cluster.background('snapshot', take());
    cluster.director.setTimer(APART_MS * action.choice, () => cluster.background('second snapshot', take()));
  },
};

/** Whether some leader has compacted entries that this machine lacks. */
function isBehindCompaction(cluster: SimulatedCluster, node: SimulatedNode): boolean {
  for (const { group, lastIndex } of node.running?.groupStatuses() ?? []) {
    const leader = cluster.leader(group);
    if (leader === undefined || leader === node) continue;
    const status = leader.running?.groupStatuses().find((each) => each.group === group);
    if (status !== undefined && status.firstIndex > lastIndex + 1) return true;
  }
  return false;
}
