import type { Prng } from '@flotilla/runtime/virtual';
import { activeFaults } from '../active/active-faults.js';
import type { LinkFault } from '../active/link-faults.js';
import type { Fault, FaultScope, FaultTarget } from '../fault.js';
import { drawAction, drawLink, drawMachine, linkFault, targetMachine } from '../fault-builders.js';

/** From shorter than a heartbeat to many election timeouts. */
const LASTS_MS = [40, 20_000] as const;

/** Partitions the machines into two sides. */
export const symmetricPartition: Fault = linkFault({
  kind: 'symmetric-partition',
  everyMs: 8_000,
  lastsMs: LASTS_MS,
  target: splitInTwo,
  links: (_cluster, { target }) => (target.kind === 'split' ? between(target.sides) : []),
});

/** Cuts one direction between two machines. */
export const oneWayCut: Fault = linkFault({
  kind: 'one-way-cut',
  everyMs: 4_000,
  lastsMs: LASTS_MS,
  target: drawLink,
  links: (_cluster, { target }) => (target.kind === 'link' ? [{ from: target.from, to: target.to, cut: true }] : []),
});

/** A machine can send but not receive. Such a leader must step down (check-quorum). */
export const deafNode: Fault = linkFault({
  kind: 'deaf-node',
  everyMs: 10_000,
  lastsMs: LASTS_MS,
  target: drawMachine,
  links: (cluster, { target }) => {
    const deaf = targetMachine(cluster, target)?.name;
    return others(cluster.names, deaf).map(([other, machine]) => ({ from: other, to: machine, cut: true }));
  },
});

/** A machine can receive but not send. */
export const muteNode: Fault = linkFault({
  kind: 'mute-node',
  everyMs: 10_000,
  lastsMs: LASTS_MS,
  target: drawMachine,
  links: (cluster, { target }) => {
    const mute = targetMachine(cluster, target)?.name;
    return others(cluster.names, mute).map(([other, machine]) => ({ from: machine, to: other, cut: true }));
  },
});

/** Two sides that are only connected through one machine. */
export const bridge: Fault = linkFault({
  kind: 'bridge',
  everyMs: 10_000,
  lastsMs: LASTS_MS,
  target: (scope, prng) => {
    const [, ...rest] = prng.shuffled(scope.nodes);
    return splitInTwo({ ...scope, nodes: rest }, prng);
  },
  links: (_cluster, { target }) => (target.kind === 'split' ? between(target.sides) : []),
});

/**
 * Each machine receives from a different majority: itself and its predecessors on a ring (Jepsen's majorities-ring).
 * With three machines, each loses one incoming link.
 */
export const majorityRing: Fault = linkFault({
  kind: 'majority-ring',
  everyMs: 10_000,
  lastsMs: LASTS_MS,
  target: (scope, prng) => ({ kind: 'split', sides: prng.shuffled(scope.nodes).map((node) => [node]) }),
  links: (_cluster, { target }) => (target.kind === 'split' ? ringCuts(target.sides.flat()) : []),
});

/** A partial partition: a few random links are cut in both directions. */
export const partialPartition: Fault = linkFault({
  kind: 'partial-partition',
  everyMs: 8_000,
  lastsMs: LASTS_MS,
  target: (scope, prng) => ({ kind: 'split', sides: [prng.shuffled(scope.nodes)] }),
  amount: (prng) => 0.2 + 0.4 * prng.float(),
  links: (_cluster, { target, amount }) => {
    if (target.kind !== 'split') return [];
    const nodes = target.sides.flat();
    const pairs = nodes.flatMap((a, at) => nodes.slice(at + 1).map((b) => [a, b] as const));
    const cut = pairs.slice(0, Math.max(1, Math.floor(pairs.length * amount)));
    return cut.flatMap(([a, b]) => bothWays(a, b));
  },
});

/** Cuts one machine off from all peers and clients. */
export const isolation: Fault = {
  kind: 'isolation',
  family: 'network',
  everyMs: 8_000,
  draw: drawAction({ target: drawMachine, lastsMs: LASTS_MS }),
  inject: (cluster, action) => {
    const node = targetMachine(cluster, action.target);
    const active = activeFaults(cluster);
    if (node !== undefined) active.links.isolate(action, node.name, () => active.tookEffect(action));
  },
  heal: (cluster, action) => activeFaults(cluster).links.heal(action),
};

function splitInTwo(scope: Pick<FaultScope, 'nodes'>, prng: Prng): FaultTarget {
  const shuffled = prng.shuffled(scope.nodes);
  const first = shuffled.length < 2 ? shuffled.length : prng.integer(1, shuffled.length);
  return { kind: 'split', sides: [shuffled.slice(0, first), shuffled.slice(first)] };
}

function between(sides: readonly (readonly string[])[]): LinkFault[] {
  return sides.flatMap((side, at) =>
    sides.slice(at + 1).flatMap((rest) => side.flatMap((a) => rest.flatMap((b) => bothWays(a, b)))),
  );
}

function bothWays(a: string, b: string): LinkFault[] {
  return [
    { from: a, to: b, cut: true },
    { from: b, to: a, cut: true },
  ];
}

/** Pairs each other machine with `machine`. */
function others(names: readonly string[], machine: string | undefined): [string, string][] {
  return machine === undefined ? [] : names.filter((name) => name !== machine).map((name) => [name, machine]);
}

/** Cuts the links from machines that are too far back on the ring. */
function ringCuts(ring: readonly string[]): LinkFault[] {
  const heard = Math.floor(ring.length / 2) + 1;
  return ring.flatMap((to, at) =>
    ring.flatMap((from, position): LinkFault[] => {
      const behind = (at - position + ring.length) % ring.length;
      return behind < heard ? [] : [{ from, to, cut: true }];
    }),
  );
}
