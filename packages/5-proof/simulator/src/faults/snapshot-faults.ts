import type { SimulatedCluster } from '../world/simulated-cluster.js';
import type { SimulatedNode } from '../world/simulated-node.js';
import { drawNamedComputer, isListening, isUp, computerFault } from './define-fault.js';
import type { Fault } from './fault.js';

const POLL_MS = 100;
/** Maximum time between two forced snapshots, in virtual ms. */
const APART_MS = 40;

export const SNAPSHOT_FAULTS: readonly Fault[] = [
  // Isolates a follower until it needs a snapshot to catch up, or until a timeout.
  computerFault({
    kind: 'held-back-follower',
    family: 'snapshot',
    everyMs: 20_000,
    target: drawNamedComputer,
    lastsMs: [5_000, 60_000],
    when: isUp,
    inject: (fault, node) => {
      const { cluster, active, action } = fault;
      active.links.isolate(action, node.name, () => undefined);
      const poll = (): void => {
        if (!isBehindCompaction(cluster, node)) return fault.after(POLL_MS, poll);
        fault.tookEffect();
        active.links.heal(action);
      };
      poll();
    },
  }),
  // Forces two snapshots in quick succession, so that the first may still be in transfer.
  computerFault({
    kind: 'snapshot-now',
    family: 'snapshot',
    everyMs: 5_000,
    amount: (prng, scope) => prng.integer(0, scope.groups),
    when: isListening,
    inject: ({ cluster, action, tookEffect }, node) => {
      const take = async (): Promise<void> => {
        await node.running?.snapshotNow(action.amount);
        if (isListening(node)) tookEffect();
      };
      cluster.background('snapshot', take());
      cluster.director.setTimer(APART_MS * action.choice, () => cluster.background('second snapshot', take()));
    },
  }),
];

/** Whether some leader has compacted entries that this computer lacks. */
function isBehindCompaction(cluster: SimulatedCluster, node: SimulatedNode): boolean {
  for (const { group, lastIndex } of node.running?.groupStatuses() ?? []) {
    const leader = cluster.leader(group);
    if (leader === undefined || leader === node) continue;
    const status = leader.running?.groupStatuses().find((each) => each.group === group);
    if (status !== undefined && status.firstIndex > lastIndex + 1) return true;
  }
  return false;
}
