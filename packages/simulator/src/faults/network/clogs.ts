import type { SimulatedCluster } from '../../world/simulated-cluster.js';
import { activeFaults, undoFault } from '../active/active-faults.js';
import type { LinkFault } from '../active/link-faults.js';
import type { Fault, FaultAction } from '../fault.js';
import { drawLogUniform, linkFault } from '../fault-builders.js';
import { drawSlowLinks, slowLinks } from './delays.js';

/** Holds back the messages of some links, then delivers them all at once. */
export const clog: Fault = linkFault({
  kind: 'clog',
  everyMs: 5_000,
  lastsMs: [50, 5_000],
  target: drawSlowLinks,
  links: (cluster, action) => slowLinks(cluster, action, { clogged: true }),
});

/**
 * Clogs links one by one and releases them in another order (FoundationDB's swizzle-clogging), which mixes old and new
 * messages. Each link of the named machines is chosen with probability 1/2.
 */
export const swizzleClog: Fault = {
  kind: 'swizzle-clog',
  family: 'network',
  everyMs: 15_000,
  draw: (scope, prng) => {
    const nodes = prng.shuffled(scope.nodes);
    return {
      target: { kind: 'split', sides: [nodes.slice(0, prng.integer(1, nodes.length + 1))] },
      durationMs: drawLogUniform(prng, 1_000, 10_000),
      amount: 0,
      choice: prng.float(),
    };
  },
  inject: (cluster, action) => {
    const clogged = swizzledLinks(cluster, action);
    const { links } = activeFaults(cluster);
    const { director } = cluster;
    const stepMs = action.durationMs / (2 * clogged.length + 1);
    const clogging = clogged.map((link, at) =>
      director.setTimer(at * stepMs, () => links.inject(action, [{ ...link, clogged: true }])),
    );
    const released = rotated(clogged, action.choice);
    const releasing = released.map(({ from, to }, at) =>
      director.setTimer((clogged.length + at) * stepMs, () => links.healLink(action, from, to)),
    );
    activeFaults(cluster).undoLater(action, () => {
      for (const timer of [...clogging, ...releasing]) timer.cancel();
      links.heal(action);
    });
  },
  heal: undoFault,
};

function swizzledLinks(cluster: SimulatedCluster, { target }: FaultAction): LinkFault[] {
  const machines = target.kind === 'split' ? target.sides.flat() : [];
  return machines.flatMap((from) => cluster.names.flatMap((to) => (from === to ? [] : [{ from, to }])));
}

/** Reorders the links: every second one first, then rotated by a random amount. */
function rotated<T>(items: readonly T[], chance: number): T[] {
  const mixed = [...items.filter((_, at) => at % 2 === 1), ...items.filter((_, at) => at % 2 === 0)];
  const turn = Math.floor(chance * mixed.length);
  return [...mixed.slice(turn), ...mixed.slice(0, turn)];
}
