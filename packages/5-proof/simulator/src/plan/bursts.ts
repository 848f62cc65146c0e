import type { Prng } from '@flotilla/runtime/virtual';

/**
 * Faults come in bursts. Clients are served in the quiet periods between them, which gives histories worth checking.
 */
export interface Bursts {
  /** Length of a burst, in virtual ms. */
  readonly burstMs: number;
  /** Length of the quiet period after a burst, in virtual ms. With 0, faults never pause. */
  readonly quietMs: number;
}

export function drawBursts(prng: Prng): Bursts {
  return prng.pick([
    { burstMs: 10_000, quietMs: 0 },
    { burstMs: 5_000, quietMs: 10_000 },
    { burstMs: 10_000, quietMs: 25_000 },
    { burstMs: 20_000, quietMs: 40_000 },
  ]);
}

/** The part of a duration that falls within bursts, in virtual ms. */
export function burstTime(totalMs: number, { burstMs, quietMs }: Bursts): number {
  const cycleMs = burstMs + quietMs;
  const whole = Math.floor(totalMs / cycleMs);
  return whole * burstMs + Math.min(burstMs, totalMs - whole * cycleMs);
}

/** Converts time spent in bursts to time since the start, in virtual ms. */
export function timeInBursts(atMs: number, { burstMs, quietMs }: Bursts): number {
  return atMs + Math.floor(atMs / burstMs) * quietMs;
}
