import type { Fault } from '../fault.js';
import { faultsInForce } from '../in-force/faults-in-force.js';
import { drawMachine, drawSpread, struckMachine } from '../targets.js';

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
    draw: (scope, prng) => ({
      target: drawMachine(scope, prng),
      durationMs: drawSpread(prng, 100, 15_000),
      amount: 0,
      choice: prng.float(),
    }),
    inject: (cluster, action) => {
      const node = struckMachine(cluster, action.target);
      if (node === undefined || !node.isUp || node.isPaused) return;
      const { pauses } = faultsInForce(cluster);
      pauses.hold(action.number, node.name);
      node.pause(clock);
      faultsInForce(cluster).tookEffect(action);
    },
    heal: (cluster, action) => {
      for (const machine of faultsInForce(cluster).pauses.release(action.number)) cluster.node(machine).resume();
    },
  };
}
