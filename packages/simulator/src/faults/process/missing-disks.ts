import type { Prng } from '@flotilla/runtime/virtual';
import type { SimulatedCluster } from '../../world/simulated-cluster.js';
import type { FaultAction, FaultTarget } from '../fault-action.js';
import type { Fault, FaultScope } from '../fault.js';
import { faultsInForce } from '../in-force/faults-in-force.js';
import { drawMachine, drawSpread, struckMachine } from '../targets.js';
import { survivalOf } from './kills.js';
import { bringUp, takeAllDown, takeDown } from './machines-down.js';

/** The others follow the machine that starts first after this long (virtual ms). */
const LATE_MS = [500, 30_000] as const;

/** Often the smallest seed, which founds clusters. */
function drawSeed(scope: FaultScope, prng: Prng): FaultTarget {
  const [smallest = ''] = scope.nodes;
  return prng.chance(0.5) ? { kind: 'node', node: smallest } : drawMachine(scope, prng);
}

/**
 * All machines lose their power. One starts before the others, and its disk is gone for good: it must not found a
 * second cluster.
 */
export const lostDiskStartsFirst: Fault = {
  kind: 'lost-disk-starts-first',
  family: 'process',
  everyMs: 60_000,
  draw: (scope, prng) => ({
    target: drawSeed(scope, prng),
    durationMs: drawSpread(prng, ...LATE_MS),
    amount: prng.integer(0, 4),
    choice: prng.float(),
  }),
  inject: (cluster, action) => {
    const first = struckMachine(cluster, action.target);
    const { damage } = faultsInForce(cluster);
    if (first === undefined || first.life === 0 || !damage.allows(first.name)) return;
    for (const [at, node] of [...cluster.nodes.values()].entries()) {
      if (node !== first) takeDown(cluster, action, node, () => node.powerCut(survivalOf(action, at)));
    }
    damage.note(first.name);
    cluster.operator.replace(first.name);
  },
  heal: bringUp,
};

/**
 * A machine starts without its disk, as when a mount is late, and later with it again: the node that it was comes back.
 */
export const diskMissing: Fault = {
  kind: 'disk-missing',
  family: 'process',
  everyMs: 60_000,
  draw: (scope, prng) => ({
    target: drawSeed(scope, prng),
    durationMs: drawSpread(prng, ...LATE_MS),
    amount: 0,
    choice: prng.float(),
  }),
  inject: (cluster, action) => {
    const node = struckMachine(cluster, action.target);
    const inForce = faultsInForce(cluster);
    if (node === undefined || !node.isUp || inForce.damage.machines.size > 0) return;
    if (!cluster.operator.canLose(node.name)) return;
    takeDown(cluster, action, node, () => node.powerCut(survivalOf(action)));
    cluster.startWithoutDisk(node.name);
    inForce.undoLater(action, () => cluster.returnDisk(node.name));
  },
  heal: disksReturn,
};

/**
 * All machines start without their disks, told that their cluster exists: none of them founds another one. Then the
 * disks are back.
 */
export const allDisksMissing: Fault = {
  kind: 'all-disks-missing',
  family: 'process',
  everyMs: 60_000,
  draw: (_scope, prng) => ({
    target: { kind: 'cluster' },
    durationMs: drawSpread(prng, ...LATE_MS),
    amount: prng.integer(0, 4),
    choice: prng.float(),
  }),
  inject: (cluster, action) => {
    const inForce = faultsInForce(cluster);
    if (cluster.withoutDisk.size > 0 || inForce.damage.machines.size > 0) return;
    const names = [...cluster.nodes.values()].filter(({ life }) => life > 0).map(({ name }) => name);
    takeAllDown(cluster, action, (node, at) => node.powerCut(survivalOf(action, at)));
    for (const name of names) {
      // Others may be down already, and must not start beside what runs here now.
      inForce.downs.hold(action.number, name);
      cluster.startWithoutDisk(name, { existingCluster: true });
    }
    inForce.undoLater(action, () => {
      for (const name of names) cluster.returnDisk(name);
    });
  },
  heal: disksReturn,
};

function disksReturn(cluster: SimulatedCluster, action: FaultAction): void {
  faultsInForce(cluster).undo(action);
  bringUp(cluster, action);
}
