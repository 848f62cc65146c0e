import type { Prng } from '@flotilla/runtime/virtual';
import { type Delay, exponentialDelay, heavyTailedDelay, uniformDelay } from '@flotilla/transport/memory';
import type { LinkFault } from './active/link-faults.js';
import {
  defineFault,
  drawLogUniform,
  drawComputer,
  drawNamedComputer,
  type FaultShape,
  computerFault,
} from './define-fault.js';
import type { Fault, FaultScope, FaultTarget } from './fault.js';
import type { Injection } from './injection.js';

/** From shorter than a heartbeat to many election timeouts. */
const CUT_MS = [40, 20_000] as const;

type Link = Pick<LinkFault, 'from' | 'to'>;

export const NETWORK_FAULTS: readonly Fault[] = [
  // Partitions the computers into two sides.
  partition('symmetric-partition', { everyMs: 8_000, target: splitInTwo }, betweenSides),
  // Cuts one direction between two computers.
  partition('one-way-cut', { everyMs: 4_000, target: drawLink }, targetedLinks),
  // A computer can send but not receive. Such a leader must step down (check-quorum).
  partition('deaf-node', { everyMs: 10_000, target: drawComputer }, (fault) =>
    targetedLinks(fault).filter(({ to }) => to === fault.computer?.name),
  ),
  // A computer can receive but not send.
  partition('mute-node', { everyMs: 10_000, target: drawComputer }, (fault) =>
    targetedLinks(fault).filter(({ from }) => from === fault.computer?.name),
  ),
  // Two sides that are only connected through one computer.
  partition('bridge', { everyMs: 10_000, target: splitAroundOne }, betweenSides),
  // Each computer receives from a different majority: itself and its predecessors on a ring (Jepsen's majorities-ring).
  // With three computers, each loses one incoming link.
  partition('majority-ring', { everyMs: 10_000, target: drawRing }, (fault) => ringCuts(sidesOf(fault).flat())),
  // A few random links are cut in both directions.
  partition(
    'partial-partition',
    {
      everyMs: 8_000,
      target: (scope, prng) => ({ kind: 'split', sides: [prng.shuffled(scope.nodes)] }),
      amount: (prng) => 0.2 + 0.4 * prng.float(),
    },
    (fault) => {
      const nodes = sidesOf(fault).flat();
      const pairs = nodes.flatMap((a, at) => nodes.slice(at + 1).map((b) => bothWays(a, b)));
      return pairs.slice(0, Math.max(1, Math.floor(pairs.length * fault.action.amount))).flat();
    },
  ),
  // Cuts one computer off from all peers and clients.
  computerFault({
    kind: 'isolation',
    family: 'network',
    everyMs: 8_000,
    lastsMs: CUT_MS,
    inject: ({ active, action, tookEffect }, node) => active.links.isolate(action, node.name, tookEffect),
  }),
  delayed('constant-delay', [5, 400], (ms) => ms),
  // Connections between the same computers overtake each other.
  delayed('uniform-delay', [10, 600], (ms) => uniformDelay(0, ms)),
  delayed('exponential-delay', [5, 200], (ms) => exponentialDelay(ms, { maxMs: 20 * ms })),
  // Links that are fast, except that a few messages take up to a thousand times as long.
  delayed('heavy-tailed-delay', [1, 10], (ms) => heavyTailedDelay(ms, 1_000 * ms)),
  // Limits the bandwidth of links, so that messages queue.
  degraded(
    'low-bandwidth',
    { everyMs: 12_000, amount: (prng) => drawLogUniform(prng, 2_000, 200_000) },
    (bytesPerSecond) => ({ bytesPerSecond }),
  ),
  // Packet loss. Connections retransmit, which delays all later messages.
  degraded('loss', { everyMs: 10_000, amount: (prng) => 0.3 * prng.float() }, (stallProbability) => ({
    loss: { stallProbability, stall: uniformDelay(50, 1_500) },
  })),
  // Connections break at random, in the middle of a message.
  degraded(
    'breaking-connections',
    { everyMs: 10_000, amount: (prng) => 0.005 + 0.05 * prng.float() },
    (breakProbability) => ({ loss: { breakProbability } }),
  ),
  reset('connection-reset', 'dropped'),
  // In-flight frames arrive after those of a new connection. This reorders frames, and duplicates resent ones.
  reset('reordering-reset', 'delivered'),
  // Holds back the messages of some links, then delivers them all at once.
  degraded('clog', { everyMs: 5_000, lastsMs: [50, 5_000] }, () => ({ clogged: true })),
  // Clogs the outgoing links of some computers one by one and releases them in another order (FoundationDB's
  // swizzle-clogging), which mixes old and new messages.
  defineFault({
    kind: 'swizzle-clog',
    family: 'network',
    everyMs: 15_000,
    lastsMs: [1_000, 10_000],
    target: ({ nodes }, prng) => ({
      kind: 'split',
      sides: [prng.shuffled(nodes).slice(0, prng.integer(1, nodes.length + 1))],
    }),
    inject: (fault) => {
      const { action, active, cluster } = fault;
      const links = linksBetween(sidesOf(fault).flat(), cluster.names);
      const stepMs = action.durationMs / (2 * links.length + 1);
      for (const [at, link] of links.entries()) {
        fault.after(at * stepMs, () => active.links.inject(action, [{ ...link, clogged: true }]));
      }
      for (const [at, { from, to }] of rotated(links, action.choice).entries()) {
        fault.after((links.length + at) * stepMs, () => active.links.healLink(action, from, to));
      }
    },
  }),
];

type LinkFaultShape = Omit<FaultShape, 'kind' | 'family'>;

/** A fault that cuts links. */
function partition(kind: string, shape: LinkFaultShape, links: (fault: Injection) => Link[]): Fault {
  const inject = (fault: Injection): void => applyTo(fault, links(fault), { cut: true });
  return defineFault({ kind, family: 'network', lastsMs: CUT_MS, ...shape, inject });
}

/** A fault that degrades one direction, all links of one computer, or all links. */
function degraded(kind: string, shape: LinkFaultShape, effect: (amount: number) => Partial<LinkFault>): Fault {
  const target = (scope: FaultScope, prng: Prng): FaultTarget =>
    [drawLink, drawNamedComputer][prng.integer(0, 3)]?.(scope, prng) ?? { kind: 'cluster' };
  const inject = (fault: Injection): void => applyTo(fault, targetedLinks(fault), effect(fault.action.amount));
  return defineFault({ kind, family: 'network', lastsMs: [500, 30_000], target, ...shape, inject });
}

function delayed(kind: string, rangeMs: readonly [number, number], delay: (ms: number) => Delay): Fault {
  const amount = (prng: Prng): number => drawLogUniform(prng, ...rangeMs);
  return degraded(kind, { everyMs: 12_000, amount }, (ms) => ({ latency: delay(ms) }));
}

/** A fault that resets all connections between two computers. */
function reset(kind: string, inFlight: 'dropped' | 'delivered'): Fault {
  return defineFault({
    kind,
    family: 'network',
    everyMs: 1_500,
    target: drawLink,
    inject: ({ cluster: { network }, action: { target }, tookEffect }) => {
      if (target.kind !== 'link') return;
      const before = network.injected.broken;
      network.breakConnections(target.from, target.to, { inFlight });
      if (network.injected.broken > before) tookEffect();
    },
  });
}

function applyTo({ active, action }: Injection, links: readonly Link[], effect: Partial<LinkFault>): void {
  const faults = links.map((link) => ({ ...link, ...effect }));
  active.links.inject(action, faults);
}

/** Draws a directed link. With only one computer, it is a loop that no fault affects. */
function drawLink(scope: FaultScope, prng: Prng): FaultTarget {
  const [from = '', to = from] = prng.shuffled(scope.nodes);
  return { kind: 'link', from, to };
}

function drawRing(scope: FaultScope, prng: Prng): FaultTarget {
  return { kind: 'split', sides: prng.shuffled(scope.nodes).map((node) => [node]) };
}

function splitInTwo(scope: Pick<FaultScope, 'nodes'>, prng: Prng): FaultTarget {
  const shuffled = prng.shuffled(scope.nodes);
  const first = shuffled.length < 2 ? shuffled.length : prng.integer(1, shuffled.length);
  return { kind: 'split', sides: [shuffled.slice(0, first), shuffled.slice(first)] };
}

/** Splits all computers but one into two sides. */
function splitAroundOne(scope: FaultScope, prng: Prng): FaultTarget {
  return splitInTwo({ nodes: prng.shuffled(scope.nodes).slice(1) }, prng);
}

function sidesOf({ action: { target } }: Injection): readonly (readonly string[])[] {
  return target.kind === 'split' ? target.sides : [];
}

/** The link that an action targets, all links of its computer, or all links of the cluster. */
function targetedLinks({ cluster: { names }, action: { target }, computer }: Injection): Link[] {
  if (target.kind === 'link') return [{ from: target.from, to: target.to }];
  const links = linksBetween(names, names);
  return target.kind === 'cluster'
    ? links
    : links.filter(({ from, to }) => from === computer?.name || to === computer?.name);
}

function linksBetween(senders: readonly string[], receivers: readonly string[]): Link[] {
  return senders.flatMap((from) => receivers.filter((to) => to !== from).map((to) => ({ from, to })));
}

function betweenSides(fault: Injection): Link[] {
  const sides = sidesOf(fault);
  const links = sides.flatMap((side, at) => linksBetween(side, sides.slice(at + 1).flat()));
  return links.flatMap(({ from, to }) => bothWays(from, to));
}

function bothWays(a: string, b: string): Link[] {
  return linksBetween([a, b], [a, b]);
}

/** The links from computers that are too far back on the ring. */
function ringCuts(ring: readonly string[]): Link[] {
  const majority = Math.floor(ring.length / 2) + 1;
  return ring.flatMap((to, at) => {
    const tooFar = ring.filter((_, position) => (at - position + ring.length) % ring.length >= majority);
    return linksBetween(tooFar, [to]);
  });
}

/** Reorders the links: every second one first, then rotated by a random amount. */
function rotated<T>(items: readonly T[], chance: number): T[] {
  const mixed = [...items.filter((_, at) => at % 2 === 1), ...items.filter((_, at) => at % 2 === 0)];
  const turn = Math.floor(chance * mixed.length);
  return [...mixed.slice(turn), ...mixed.slice(0, turn)];
}
