import { Prng } from '@flotilla/runtime/virtual';
import { randomSurvival, type Survival } from '@flotilla/storage/memory';
import { activeFaults } from '../active/active-faults.js';
import type { Fault, FaultAction } from '../fault.js';
import { drawAction, drawMachine, targetMachine, wholeCluster } from '../fault-builders.js';
import { bringUp, takeAllDown, takeDown } from './machines-down.js';

/** From a quick restart to an outage long enough for logs to be compacted. */
const DOWN_MS = [100, 30_000] as const;

/** Kills the process and restarts it later. Peers see the connections close, and all writes survive. */
export const kill: Fault = {
  kind: 'kill',
  family: 'process',
  everyMs: 6_000,
  draw: drawAction({ target: drawMachine, lastsMs: DOWN_MS }),
  inject: (cluster, action) => takeDown(cluster, action, targetMachine(cluster, action.target), (node) => node.kill()),
  heal: bringUp,
};

/** Cuts the power. Peers are not notified, and each unsynced sector may or may not survive. */
export const powerCut: Fault = {
  kind: 'power-cut',
  family: 'process',
  everyMs: 8_000,
  draw: drawAction({ target: drawMachine, lastsMs: DOWN_MS, amount: (prng) => prng.integer(0, 4) }),
  inject: (cluster, action) =>
    takeDown(cluster, action, targetMachine(cluster, action.target), (node) => node.powerCut(survivalOf(action))),
  heal: bringUp,
};

/** The machine vanishes for longer than the peers' idle timeout, which leaves half-open connections. */
export const halfOpen: Fault = {
  kind: 'half-open',
  family: 'process',
  everyMs: 15_000,
  draw: drawAction({ target: drawMachine, lastsMs: [8_000, 60_000] }),
  inject: (cluster, action) =>
    takeDown(cluster, action, targetMachine(cluster, action.target), (node) => node.powerCut('all')),
  heal: bringUp,
};

/** All machines lose their power at once: every write that was acknowledged must still be there. */
export const powerCutAll: Fault = {
  kind: 'power-cut-all',
  family: 'process',
  everyMs: 40_000,
  draw: drawAction({ target: wholeCluster, lastsMs: [100, 5_000], amount: (prng) => prng.integer(0, 4) }),
  inject: (cluster, action) => takeAllDown(cluster, action, (node, at) => node.powerCut(survivalOf(action, at))),
  heal: bringUp,
};

/** Kills all processes at once, and restarts them together. */
export const killAll: Fault = {
  kind: 'kill-all',
  family: 'process',
  everyMs: 40_000,
  draw: drawAction({ target: wholeCluster, lastsMs: [50, 5_000] }),
  inject: (cluster, action) => takeAllDown(cluster, action, (node) => node.kill()),
  heal: bringUp,
};

/** Pauses the process while its clock keeps running, like SIGSTOP. */
export const pause: Fault = pausing('pause', 'goes-on', 5_000);

/** Pauses the process and its monotonic clock, like a suspended virtual machine. */
export const suspend: Fault = pausing('suspend', 'stands-still', 10_000);

function pausing(kind: string, clock: 'goes-on' | 'stands-still', everyMs: number): Fault {
  return {
    kind,
    // A stopped clock counts as a clock fault.
    family: clock === 'goes-on' ? 'process' : 'clock',
    everyMs,
    draw: drawAction({ target: drawMachine, lastsMs: [100, 15_000] }),
    inject: (cluster, action) => {
      const node = targetMachine(cluster, action.target);
      if (node === undefined || !node.isUp || node.isPaused) return;
      const { pauses } = activeFaults(cluster);
      pauses.hold(action.number, node.name);
      node.pause(clock);
      activeFaults(cluster).tookEffect(action);
    },
    heal: (cluster, action) => {
      for (const machine of activeFaults(cluster).pauses.release(action.number)) cluster.node(machine).resume();
    },
  };
}

/** Which unsynced data survives a power cut. `amount` 0: none; 1: all; otherwise a random part. */
export function survivalOf({ amount, choice, number }: FaultAction, machine: number = 0): Survival {
  if (amount === 0) return 'none';
  if (amount === 1) return 'all';
  const prng = new Prng(`survival/${number}/${machine}/${choice}`);
  return randomSurvival(() => prng.float());
}
