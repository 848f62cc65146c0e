import type { Prng } from '@flotilla/runtime/virtual';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import type { SimulatedNode } from '../world/simulated-node.js';
import { activeFaults } from './active/active-faults.js';
import type { LinkFault } from './active/link-faults.js';
import type { Fault, FaultAction, FaultScope, FaultTarget } from './fault.js';

/** The probability that a fault targets a group's leader, where it does the most harm. */
const LEADER_CHANCE = 0.35;

/** How the actions of one kind of fault are drawn. */
export interface ActionShape {
  readonly target: (scope: FaultScope, prng: Prng) => FaultTarget;
  /** Minimum and exclusive maximum duration, in virtual ms. Without it, there is nothing to heal. */
  readonly lastsMs?: readonly [number, number];
  /** Draws the fault's magnitude, if it has one. */
  readonly amount?: ((prng: Prng, scope: FaultScope) => number) | undefined;
}

/** Creates the `draw` method of a fault. */
export function drawAction({ target, lastsMs, amount }: ActionShape): Fault['draw'] {
  return (scope, prng) => ({
    target: target(scope, prng),
    durationMs: lastsMs === undefined ? 0 : drawLogUniform(prng, ...lastsMs),
    amount: amount?.(prng, scope) ?? 0,
    choice: prng.float(),
  });
}

/** A named machine, or the leader of a group. */
export function drawMachine(scope: FaultScope, prng: Prng): FaultTarget {
  if (prng.chance(LEADER_CHANCE)) return drawLeader(scope, prng);
  return drawNamedMachine(scope, prng);
}

/** A machine, whatever its role. */
export function drawNamedMachine(scope: FaultScope, prng: Prng): FaultTarget {
  return { kind: 'node', node: prng.pick(scope.nodes) };
}

export function wholeCluster(): FaultTarget {
  return { kind: 'cluster' };
}

/** The leader of a group at the time of injection. */
export function drawLeader(scope: FaultScope, prng: Prng): FaultTarget {
  return { kind: 'leader', group: prng.integer(0, scope.groups) };
}

/** Draws a directed link. With only one machine, it is a loop that no fault affects. */
export function drawLink(scope: FaultScope, prng: Prng): FaultTarget {
  const [from = '', to = from] = prng.shuffled(scope.nodes);
  return { kind: 'link', from, to };
}

/** The current target of an action, if any. */
export function targetMachine(cluster: SimulatedCluster, target: FaultTarget): SimulatedNode | undefined {
  switch (target.kind) {
    case 'node':
      return cluster.nodes.get(target.node);
    case 'leader':
      return cluster.leader(target.group);
    default:
      return undefined;
  }
}

/** Draws a log-uniform integer in [low, high). */
export function drawLogUniform(prng: Prng, low: number, high: number): number {
  let from = low;
  const octaves: number[] = [];
  for (; from < high; from *= 2) octaves.push(from);
  const begin = octaves.length === 0 ? low : prng.pick(octaves);
  return Math.floor(begin + prng.float() * (Math.min(begin * 2, high) - begin));
}

/** Picks an item with the action's random number. */
export function chosen<T>(action: Pick<FaultAction, 'choice'>, items: readonly T[]): T | undefined {
  return items[Math.floor(action.choice * items.length)];
}

export interface LinkFaultKind extends ActionShape {
  readonly kind: string;
  readonly everyMs: number;
  /** The affected links and their faults; none if the fault is impossible now. */
  links(cluster: SimulatedCluster, action: FaultAction): readonly LinkFault[];
}

/** Creates a kind of fault that affects links between machines until it is healed. */
export function linkFault({ kind, everyMs, links, ...shape }: LinkFaultKind): Fault {
  return {
    kind,
    family: 'network',
    everyMs,
    draw: drawAction(shape),
    inject: (cluster, action) => activeFaults(cluster).links.inject(action, links(cluster, action)),
    heal: (cluster, action) => activeFaults(cluster).links.heal(action),
  };
}
