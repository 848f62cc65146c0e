import type { Prng } from '@flotilla/runtime/virtual';
import type { SimulatedNode } from '../world/simulated-node.js';
import type { Fault, FaultScope, FaultTarget } from './fault.js';
import { Injection } from './injection.js';

/** The probability that a fault targets a group's leader, where it does the most harm. */
const LEADER_CHANCE = 0.35;

/** A kind of fault, and how its actions are drawn. */
export interface FaultShape extends Pick<Fault, 'kind' | 'family' | 'everyMs'> {
  /** Default: the whole cluster, or `drawComputer` for a fault of one computer. */
  readonly target?: (scope: FaultScope, prng: Prng) => FaultTarget;
  /** Minimum and exclusive maximum duration, in virtual ms. Without it, the fault is instantaneous. */
  readonly lastsMs?: readonly [number, number];
  /** Draws the fault's magnitude, if it has one. */
  readonly amount?: (prng: Prng, scope: FaultScope) => number;
}

export function defineFault(definition: FaultShape & { readonly inject: (fault: Injection) => void }): Fault {
  const { kind, family, everyMs, target, lastsMs, amount, inject } = definition;
  return {
    kind,
    family,
    everyMs,
    draw: (scope, prng) => ({
      target: target?.(scope, prng) ?? { kind: 'cluster' },
      durationMs: lastsMs === undefined ? 0 : drawLogUniform(prng, ...lastsMs),
      amount: amount?.(prng, scope) ?? 0,
      choice: prng.float(),
    }),
    inject: (cluster, action) => inject(new Injection(cluster, action)),
    heal: (cluster, action) => new Injection(cluster, action).heal(),
  };
}

export interface ComputerFault extends FaultShape {
  /** The fault is skipped unless its computer meets this condition. */
  readonly when?: (node: SimulatedNode, fault: Injection) => boolean;
  readonly inject: (fault: Injection, node: SimulatedNode) => void;
}

/** Defines a fault of one computer. It is skipped if its target does not exist now. */
export function computerFault({ when = () => true, inject, ...shape }: ComputerFault): Fault {
  return defineFault({
    target: drawComputer,
    ...shape,
    inject: (fault) => {
      const node = fault.computer;
      if (node !== undefined && when(node, fault)) inject(fault, node);
    },
  });
}

/** The same fault, with a duration that is drawn after the rest of the action. */
export function lasting(minMs: number, maxMs: number, fault: Fault): Fault {
  return {
    ...fault,
    draw: (scope, prng) => ({ ...fault.draw(scope, prng), durationMs: drawLogUniform(prng, minMs, maxMs) }),
  };
}

export function isUp(node: SimulatedNode): boolean {
  return node.isUp;
}

export function isUpAndNotPaused(node: SimulatedNode): boolean {
  return node.isUp && !node.isPaused;
}

export function isListening(node: SimulatedNode): boolean {
  return node.running !== undefined;
}

/** Whether the fault model allows the computer's disk to be damaged or lost now. */
export function mayLoseData(node: SimulatedNode, { active }: Injection): boolean {
  return node.life > 0 && active.damage.allows(node.name);
}

/** A named computer, or the leader of a group. */
export function drawComputer(scope: FaultScope, prng: Prng): FaultTarget {
  return prng.chance(LEADER_CHANCE) ? drawLeader(scope, prng) : drawNamedComputer(scope, prng);
}

/** A computer, whatever its role. */
export function drawNamedComputer(scope: FaultScope, prng: Prng): FaultTarget {
  return { kind: 'node', node: prng.pick(scope.nodes) };
}

/** The leader of a group at the time of injection. */
export function drawLeader(scope: FaultScope, prng: Prng): FaultTarget {
  return { kind: 'leader', group: prng.integer(0, scope.groups) };
}

/** Draws a log-uniform integer in [low, high). */
export function drawLogUniform(prng: Prng, low: number, high: number): number {
  const octaves: number[] = [];
  for (let from = low; from < high; from *= 2) octaves.push(from);
  const begin = octaves.length === 0 ? low : prng.pick(octaves);
  return Math.floor(begin + prng.float() * (Math.min(begin * 2, high) - begin));
}
