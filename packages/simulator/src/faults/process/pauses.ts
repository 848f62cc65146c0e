import { activeFaults } from '../active/active-faults.js';
import type { Fault } from '../fault.js';
import { drawAction, drawMachine, targetMachine } from '../targets.js';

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
