import type { SimulatedCluster } from '../../world/simulated-cluster.js';
import type { SimulatedNode } from '../../world/simulated-node.js';
import { activeFaults, undoFault } from '../active/active-faults.js';
import type { Fault, FaultAction } from '../fault.js';
import { drawAction, drawMachine, targetMachine, wholeCluster } from '../fault-builders.js';
import { startAgain } from './machines-down.js';

/** Restarts a node gracefully. */
export const restart: Fault = {
  kind: 'restart',
  family: 'process',
  everyMs: 10_000,
  draw: drawAction({ target: drawMachine }),
  inject: (cluster, action) => {
    const node = targetMachine(cluster, action.target);
    if (node !== undefined) restartOne(cluster, action, node);
  },
};

/** Downgrades a node to the first release for a while, unless the cluster level has been raised. */
export const earlierRelease: Fault = {
  kind: 'earlier-release',
  family: 'process',
  everyMs: 40_000,
  draw: drawAction({ target: drawMachine, lastsMs: [1_000, 60_000] }),
  inject: (cluster, action) => {
    const node = targetMachine(cluster, action.target);
    const isRaised = [...cluster.nodes.values()].some(({ running }) => running?.mayUse(2) === true);
    if (node === undefined || isRaised || cluster.heldBack.has(node.name)) return;
    cluster.heldBack.add(node.name);
    restartOne(cluster, action, node);
    activeFaults(cluster).undoLater(action, () => {
      if (cluster.heldBack.delete(node.name)) restartOne(cluster, action, node);
    });
  },
  heal: undoFault,
};

/** Restarts all nodes gracefully, one at a time, as in an upgrade. */
export const rollingRestart: Fault = {
  kind: 'rolling-restart',
  family: 'process',
  everyMs: 40_000,
  draw: drawAction({ target: wholeCluster, lastsMs: [2_000, 20_000] }),
  inject: (cluster, action) => {
    const stepMs = action.durationMs / cluster.names.length;
    const timers = [...cluster.nodes.values()].map((node, at) =>
      cluster.director.setTimer(at * stepMs, () => restartOne(cluster, action, node)),
    );
    activeFaults(cluster).undoLater(action, () => {
      for (const timer of timers) timer.cancel();
    });
  },
  heal: undoFault,
};

/** Stops a running node gracefully, and starts it again at once. */
function restartOne(cluster: SimulatedCluster, action: FaultAction, node: SimulatedNode): void {
  if (node.state !== 'running' || node.isPaused) return;
  activeFaults(cluster).tookEffect(action);
  const { life } = node;
  const stopped = node.stop().then(() => {
    if (node.life === life) startAgain(cluster, node.name);
  });
  cluster.background(`restart of ${node.name}`, stopped);
}
