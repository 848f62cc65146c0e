import type { Timer } from '@flotilla/runtime';
import type { SimulatedNode } from '../world/simulated-node.js';
import { activeFaults, undoFault } from './active/active-faults.js';
import type { Fault } from './fault.js';
import { drawAction, drawLogUniform, drawMachine, targetMachine } from './fault-builders.js';

/** 20 %, which is more than any working clock drifts. */
const DRIFT_PPM_MAX = 200_000;
const STROBE_MS = 200;

/** A clock runs too fast or too slow, by up to 20 %. */
export const clockDrift: Fault = {
  kind: 'clock-drift',
  family: 'clock',
  everyMs: 10_000,
  draw: drawAction({
    target: drawMachine,
    lastsMs: [1_000, 60_000],
    amount: (prng) => drawLogUniform(prng, 50, DRIFT_PPM_MAX) * (prng.chance(0.5) ? 1 : -1),
  }),
  inject: (cluster, action) => {
    const node = targetMachine(cluster, action.target);
    if (node === undefined || !node.isUp) return;
    activeFaults(cluster).drifts.add(action.number, node.name, action.amount);
    activeFaults(cluster).tookEffect(action);
  },
  heal: (cluster, action) => activeFaults(cluster).drifts.remove(action.number),
};

/** The monotonic clock jumps ahead, as after an unnoticed pause. Overdue timers fire at once. */
export const clockJump: Fault = {
  kind: 'clock-jump',
  family: 'clock',
  everyMs: 8_000,
  draw: drawAction({ target: drawMachine, amount: (prng) => drawLogUniform(prng, 50, 30_000) }),
  inject: (cluster, action) => {
    const node = targetMachine(cluster, action.target);
    if (node?.runtime === undefined) return;
    node.runtime.jumpClock(action.amount);
    activeFaults(cluster).tookEffect(action);
  },
};

/** The wall clock jumps, ahead or back, by up to hours. */
export const wallClockJump: Fault = {
  kind: 'wall-clock-jump',
  family: 'clock',
  everyMs: 8_000,
  draw: drawAction({
    target: drawMachine,
    lastsMs: [1_000, 60_000],
    amount: (prng) => drawLogUniform(prng, 10, 10_000_000) * (prng.chance(0.5) ? 1 : -1),
  }),
  inject: (cluster, action) => {
    const node = targetMachine(cluster, action.target);
    const undo = node === undefined ? undefined : stepWallClock(node, action.amount);
    if (undo === undefined) return;
    activeFaults(cluster).tookEffect(action);
    activeFaults(cluster).undoLater(action, undo);
  },
  heal: undoFault,
};

/** The wall clock jumps back and forth several times a second (Jepsen's strobe). */
export const clockStrobe: Fault = {
  kind: 'clock-strobe',
  family: 'clock',
  everyMs: 20_000,
  draw: drawAction({ target: drawMachine, lastsMs: [500, 5_000], amount: (prng) => drawLogUniform(prng, 10, 5_000) }),
  inject: (cluster, action) => {
    const node = targetMachine(cluster, action.target);
    if (node === undefined || !node.isUp) return;
    const { director } = cluster;
    let undo: (() => void) | undefined;
    let timer: Timer | undefined;
    const flip = (): void => {
      if (undo === undefined) undo = stepWallClock(node, action.amount);
      else {
        undo();
        undo = undefined;
      }
      timer = director.setTimer(STROBE_MS, flip);
    };
    flip();
    activeFaults(cluster).tookEffect(action);
    activeFaults(cluster).undoLater(action, () => {
      timer?.cancel();
      undo?.();
    });
  },
  heal: undoFault,
};

/** Shifts the wall clock of the running process. Returns a function that shifts it back if that process still runs. */
function stepWallClock(node: SimulatedNode, ms: number): (() => void) | undefined {
  const { runtime } = node;
  if (runtime === undefined) return undefined;
  runtime.stepWallClock(ms);
  return () => runtime.stepWallClock(-ms);
}
