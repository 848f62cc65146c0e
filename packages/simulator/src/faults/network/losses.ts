import { uniformDelay } from '@flotilla/transport/memory';
import { activeFaults } from '../active/active-faults.js';
import type { Fault } from '../fault.js';
import { drawAction, drawLink, linkFault } from '../fault-builders.js';
import { drawSlowLinks, slowLinks } from './delays.js';

const LASTS_MS = [500, 30_000] as const;

/** Packet loss. Connections retransmit, which delays all later messages. */
export const loss: Fault = linkFault({
  kind: 'loss',
  everyMs: 10_000,
  lastsMs: LASTS_MS,
  target: drawSlowLinks,
  amount: (prng) => 0.3 * prng.float(),
  links: (cluster, action) =>
    slowLinks(cluster, action, { loss: { stallProbability: action.amount, stall: uniformDelay(50, 1_500) } }),
});

/** Connections on these links break at random, in the middle of a message. */
export const breakingConnections: Fault = linkFault({
  kind: 'breaking-connections',
  everyMs: 10_000,
  lastsMs: LASTS_MS,
  target: drawSlowLinks,
  amount: (prng) => 0.005 + 0.05 * prng.float(),
  links: (cluster, action) => slowLinks(cluster, action, { loss: { breakProbability: action.amount } }),
});

/** Resets all connections between two machines, and drops their in-flight frames. */
export const connectionReset: Fault = breaking('connection-reset', 'dropped');

/**
 * Resets all connections between two machines, and delivers their in-flight frames after those of a new connection.
 * This reorders frames, and duplicates resent ones.
 */
export const reorderingReset: Fault = breaking('reordering-reset', 'delivered');

function breaking(kind: string, inFlight: 'dropped' | 'delivered'): Fault {
  return {
    kind,
    family: 'network',
    everyMs: 1_500,
    draw: drawAction({ target: drawLink }),
    inject: (cluster, action) => {
      const { target } = action;
      if (target.kind !== 'link') return;
      const before = cluster.network.injected.broken;
      cluster.network.breakConnections(target.from, target.to, { inFlight });
      if (cluster.network.injected.broken > before) activeFaults(cluster).tookEffect(action);
    },
  };
}
