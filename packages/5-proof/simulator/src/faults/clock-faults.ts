import type { Prng } from '@flotilla/runtime/virtual';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import type { SimulatedNode } from '../world/simulated-node.js';
import { drawLogUniform, isUp, computerFault } from './define-fault.js';
import type { Fault } from './fault.js';

/** 20 %, which is more than any working clock drifts. */
const DRIFT_PPM_MAX = 200_000;
const STROBE_MS = 200;

export const CLOCK_FAULTS: readonly Fault[] = [
  // A clock runs too fast or too slow.
  computerFault({
    kind: 'clock-drift',
    family: 'clock',
    everyMs: 10_000,
    lastsMs: [1_000, 60_000],
    amount: (prng) => drawSigned(prng, 50, DRIFT_PPM_MAX),
    when: isUp,
    inject: (fault, node) => {
      const { active, action } = fault;
      active.drifts.add(action.number, node.name, action.amount);
      fault.tookEffect();
      fault.onHeal(() => active.drifts.remove(action.number));
    },
  }),
  // The monotonic clock jumps ahead, as after an unnoticed pause. Overdue timers fire at once.
  computerFault({
    kind: 'clock-jump',
    family: 'clock',
    everyMs: 8_000,
    amount: (prng) => drawLogUniform(prng, 50, 30_000),
    when: isUp,
    inject: (fault, { runtime }) => {
      runtime?.jumpClock(fault.action.amount);
      fault.cluster.fastestClock.jumped(fault.action.amount);
      fault.tookEffect();
    },
  }),
  // The wall clock jumps, ahead or back, by up to hours.
  computerFault({
    kind: 'wall-clock-jump',
    family: 'clock',
    everyMs: 8_000,
    lastsMs: [1_000, 60_000],
    amount: (prng) => drawSigned(prng, 10, 10_000_000),
    when: isUp,
    inject: (fault, node) => {
      const stepBack = stepWallClock(fault.cluster, node, fault.action.amount);
      fault.tookEffect();
      fault.onHeal(() => stepBack?.());
    },
  }),
  // The wall clock jumps back and forth several times a second (Jepsen's strobe).
  computerFault({
    kind: 'clock-strobe',
    family: 'clock',
    everyMs: 20_000,
    lastsMs: [500, 5_000],
    amount: (prng) => drawLogUniform(prng, 10, 5_000),
    when: isUp,
    inject: (fault, node) => {
      let stepBack: (() => void) | undefined;
      const flip = (): void => {
        stepBack?.();
        stepBack = stepBack === undefined ? stepWallClock(fault.cluster, node, fault.action.amount) : undefined;
        fault.after(STROBE_MS, flip);
      };
      flip();
      fault.tookEffect();
      fault.onHeal(() => stepBack?.());
    },
  }),
];

function drawSigned(prng: Prng, low: number, high: number): number {
  return drawLogUniform(prng, low, high) * (prng.chance(0.5) ? 1 : -1);
}

/** Shifts the wall clock of the running process. Returns a function that shifts it back if that process still runs. */
function stepWallClock(
  cluster: SimulatedCluster,
  { name, runtime }: SimulatedNode,
  ms: number,
): (() => void) | undefined {
  if (runtime === undefined) return undefined;
  runtime.stepWallClock(ms);
  cluster.wrongWallClocks.stepped(name, ms);
  return () => runtime.stepWallClock(-ms);
}
