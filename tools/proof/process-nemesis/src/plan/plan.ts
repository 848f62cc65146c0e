import { Prng } from '@flotilla/runtime/virtual';

/** All kinds of fault, by lane. The lanes run in parallel; within a lane there is one fault at a time. */
export const NEMESES = {
  /** Faults of processes, disks and membership. */
  processes: ['kill', 'pause', 'restart', 'transfer', 'disk-full', 'wipe', 'members'],
  /** Faults of the connections between members. */
  links: ['partition', 'one-way', 'slow', 'lossy'],
} as const;

export type Lane = keyof typeof NEMESES;
export type NemesisKind = (typeof NEMESES)[Lane][number];

/** All kinds, those of processes first. */
export const NEMESIS_KINDS: readonly NemesisKind[] = [...NEMESES.processes, ...NEMESES.links];

/** A planned fault. Its details are chosen at random, from its own seed, when it is injected. */
export interface PlannedFault {
  readonly kind: NemesisKind;
  /** Pause before it, in ms. */
  readonly restMs: number;
  readonly random: Prng;
}

/**
 * Pause between two faults of a lane, in ms: short, so that the cluster is rarely healthy, but long enough to serve
 * some requests.
 */
const REST_MS = { low: 300, high: 2_500 };

/** Kinds that occur twice as often, as they find the most bugs and are quickly over: crashes and pauses. */
const TWICE: readonly NemesisKind[] = ['kill', 'pause'];

/**
 * An endless sequence of faults for one lane: all kinds in random order, then again in another order. A seed determines
 * the kinds, pauses and choices, but not the exact times or the state of the cluster at these times.
 */
export function* planFaults(seed: string, lane: Lane, kinds: readonly NemesisKind[]): Generator<PlannedFault, void> {
  const own = kinds.filter((kind) => laneOf(kind) === lane);
  const deck = [...own, ...own.filter((kind) => TWICE.includes(kind))];
  const random = new Prng(seed).fork(lane);
  for (let place = 0; own.length > 0;) {
    for (const kind of random.shuffled(deck)) {
      yield { kind, restMs: random.integer(REST_MS.low, REST_MS.high), random: random.fork(place++) };
    }
  }
}

export function laneOf(kind: NemesisKind): Lane {
  return NEMESES.links.some((one) => one === kind) ? 'links' : 'processes';
}
