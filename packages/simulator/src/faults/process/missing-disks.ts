import type { Prng } from '@flotilla/runtime/virtual';
import { activeFaults } from '../active/active-faults.js';
import type { Fault, FaultScope, FaultTarget } from '../fault.js';
import { drawAction, drawMachine, targetMachine, wholeCluster } from '../fault-builders.js';
import { survivalOf } from './kills-and-pauses.js';
import { bringUp, takeAllDown, takeDown, undoAndRestart } from './machines-down.js';

/** The other machines start this much later than the first (virtual ms). */
const LATE_MS = [500, 30_000] as const;

/** Often the smallest seed, which founds clusters. */
function drawSeed(scope: FaultScope, prng: Prng): FaultTarget {
  const [smallest = ''] = scope.nodes;
  return prng.chance(0.5) ? { kind: 'node', node: smallest } : drawMachine(scope, prng);
}

/**
 * A machine loses its disk. Its old node must never vote again, and is replaced under a new id. Skipped while another
 * disk is damaged or lost.
 */
export const wipe: Fault = {
  kind: 'wipe',
  family: 'process',
  everyMs: 40_000,
  draw: drawAction({ target: drawMachine }),
  inject: (cluster, action) => {
    const node = targetMachine(cluster, action.target);
    const active = activeFaults(cluster);
    if (node === undefined || node.life === 0 || !active.damage.allows(node.name)) return;
    active.tookEffect(action);
    active.damage.note(node.name);
    cluster.operator.replace(node.name);
  },
};

/** All machines lose power. One loses its disk too and starts before the others. It must not found a second cluster. */
export const lostDiskStartsFirst: Fault = {
  kind: 'lost-disk-starts-first',
  family: 'process',
  everyMs: 60_000,
  draw: drawAction({ target: drawSeed, lastsMs: LATE_MS, amount: (prng) => prng.integer(0, 4) }),
  inject: (cluster, action) => {
    const first = targetMachine(cluster, action.target);
    const { damage } = activeFaults(cluster);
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
 * A machine starts without its disk, as when a mount is late. Later it restarts with the disk, as its original node.
 */
export const diskMissing: Fault = {
  kind: 'disk-missing',
  family: 'process',
  everyMs: 60_000,
  draw: drawAction({ target: drawSeed, lastsMs: LATE_MS }),
  inject: (cluster, action) => {
    const node = targetMachine(cluster, action.target);
    const active = activeFaults(cluster);
    if (node === undefined || !node.isUp || active.damage.machines.size > 0) return;
    if (!cluster.operator.canLose(node.name)) return;
    takeDown(cluster, action, node, () => node.powerCut(survivalOf(action)));
    cluster.startWithoutDisk(node.name);
    active.undoLater(action, () => cluster.returnDisk(node.name));
  },
  heal: undoAndRestart,
};

/**
 * All machines start without their disks and with `existingCluster`, so none may found a cluster. Then the disks
 * return.
 */
export const allDisksMissing: Fault = {
  kind: 'all-disks-missing',
  family: 'process',
  everyMs: 60_000,
  draw: drawAction({ target: wholeCluster, lastsMs: LATE_MS, amount: (prng) => prng.integer(0, 4) }),
  inject: (cluster, action) => {
    const active = activeFaults(cluster);
    if (cluster.withoutDisk.size > 0 || active.damage.machines.size > 0) return;
    const names = [...cluster.nodes.values()].filter(({ life }) => life > 0).map(({ name }) => name);
    takeAllDown(cluster, action, (node, at) => node.powerCut(survivalOf(action, at)));
    for (const name of names) {
      // A machine may be down already, and its other fault must not restart it now.
      active.downs.hold(action.number, name);
      cluster.startWithoutDisk(name, { existingCluster: true });
    }
    active.undoLater(action, () => {
      for (const name of names) cluster.returnDisk(name);
    });
  },
  heal: undoAndRestart,
};
