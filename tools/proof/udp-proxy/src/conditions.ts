/** What happens to the packets of one direction. Rates are between 0 and 1, times in ms; the default is 0. */
export interface Conditions {
  /** Fraction of packets that are lost. */
  readonly lossRate?: number;
  /** Fraction of packets that arrive twice. */
  readonly duplicateRate?: number;
  /**
   * Every packet is delayed by a random time in this range. Unless both ends are equal, packets can overtake each
   * other.
   */
  readonly delayMs?: { readonly min: number; readonly max: number };
  /** Fraction of packets that are delayed by an additional `reorderByMs`, so that later ones overtake them. */
  readonly reorderRate?: number;
  readonly reorderByMs?: number;
  /** The bandwidth (default: unlimited). A packet that would wait for it longer than 200 ms is lost. */
  readonly bytesPerSecond?: number;
  /**
   * A packet with a longer payload is lost without notice, as in a tunnel whose ICMP is filtered (default: unlimited).
   */
  readonly packetBytesMax?: number;
}

/** The delay of each copy of a packet, in ms. Empty if the packet is lost. */
export function fateOf(conditions: Conditions, random: () => number): readonly number[] {
  // All random numbers are drawn for every packet, so that changing one rate does not affect the other outcomes.
  const [lost, doubled, late, first, second] = [random(), random(), random(), random(), random()];
  if (lost < (conditions.lossRate ?? 0)) return [];
  const { min, max } = conditions.delayMs ?? { min: 0, max: 0 };
  const held = late < (conditions.reorderRate ?? 0) ? (conditions.reorderByMs ?? 0) : 0;
  const delay = min + first * (max - min) + held;
  return doubled < (conditions.duplicateRate ?? 0) ? [delay, min + second * (max - min)] : [delay];
}

/** @throws RangeError if a rate is not between 0 and 1, or a time is negative or longer than 60,000 ms */
export function checkConditions(conditions: Conditions): void {
  for (const name of ['lossRate', 'duplicateRate', 'reorderRate'] as const) {
    const rate = conditions[name] ?? 0;
    if (!(rate >= 0 && rate <= 1)) throw new RangeError(`${name} must be between 0 and 1, got ${rate}`);
  }
  const { min, max } = conditions.delayMs ?? { min: 0, max: 0 };
  if (!(min >= 0 && max >= min && max <= 60_000)) {
    throw new RangeError(`delayMs must be a range within 0 to 60000, got ${min} to ${max}`);
  }
  for (const name of ['bytesPerSecond', 'packetBytesMax'] as const) {
    if (!((conditions[name] ?? 1) > 0)) throw new RangeError(`${name} must be above 0, got ${conditions[name]}`);
  }
  const by = conditions.reorderByMs ?? 0;
  if (!(by >= 0 && by <= 60_000)) throw new RangeError(`reorderByMs must be between 0 and 60000, got ${by}`);
}

/** Returns a generator of random numbers in [0, 1), determined by the seed (mulberry32). */
export function seededRandom(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 0x1_0000_0000;
  };
}
