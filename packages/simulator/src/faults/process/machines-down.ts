import type { SimulatedCluster } from '../../world/simulated-cluster.js';
import type { SimulatedNode } from '../../world/simulated-node.js';
import { activeFaults } from '../active/active-faults.js';
import type { FaultAction } from '../fault.js';

/** Ends a machine's process, if it has one, and keeps it down until the action is undone. */
export function takeDown(
  cluster: SimulatedCluster,
  action: FaultAction,
  node: SimulatedNode | undefined,
  end: (node: SimulatedNode) => void,
): void {
  if (node === undefined || !node.isUp) return;
  const active = activeFaults(cluster);
  active.downs.hold(action.number, node.name);
  end(node);
  active.tookEffect(action);
}

/** Like `takeDown`, for all machines at once. */
export function takeAllDown(
  cluster: SimulatedCluster,
  action: FaultAction,
  end: (node: SimulatedNode, at: number) => void,
): void {
  const active = activeFaults(cluster);
  for (const [at, node] of [...cluster.nodes.values()].entries()) {
    if (!node.isUp) continue;
    active.downs.hold(action.number, node.name);
    end(node, at);
    active.tookEffect(action);
  }
}

/** Starts the machines that the action kept down, unless another action does too. */
export function bringUp(cluster: SimulatedCluster, action: Pick<FaultAction, 'number'>): void {
  for (const machine of activeFaults(cluster).downs.release(action.number)) startAgain(cluster, machine);
}

/** Starts a machine, unless a fault keeps it down. */
export function startAgain(cluster: SimulatedCluster, machine: string): void {
  if (activeFaults(cluster).downs.isHeld(machine)) return;
  const node = cluster.nodes.get(machine);
  // The node that ran without the disk is lost when the disk returns.
  if (node !== undefined) cluster.background(`start of ${machine}`, node.start());
}

/** The `heal` method of a fault that calls `undoLater` and also keeps machines down. */
export function undoAndRestart(cluster: SimulatedCluster, action: FaultAction): void {
  activeFaults(cluster).undo(action);
  bringUp(cluster, action);
}
