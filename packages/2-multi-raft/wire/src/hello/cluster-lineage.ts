import { fromHex, toHex } from '@flotilla/bytes/internal';
import { CLUSTER_ID_BYTES } from '../format-constants.js';

/*
 * A cluster id has two halves. The first identifies the cluster and never changes. The second identifies its
 * incarnation: `recover` and `restore --replaces-cluster` create a new one. Members and clients of a
 * former incarnation can thus be told from those of the current one and of other clusters.
 */

const HALF_BYTES = CLUSTER_ID_BYTES / 2;
const HALF_DIGITS = 2 * HALF_BYTES;
const HALF_BITS = 8 * HALF_BYTES;
/** Random part of the increment where the clock cannot be used. */
const STEP_BYTES = 5;
/** The low bits of an incarnation: its time in ms since 1970, then a random byte. */
const STAMP_BITS = 62;
const RANDOM_BITS = 8n;
/** A stamp that is up to a year ahead comes from a wrong clock. Further ahead, it is the random id of a new cluster. */
const CLOCK_ERROR_MS_MAX = 31_536_000_000n;

/**
 * The id of a cluster's next incarnation: the first number after the present one that ends in the stamp of this moment.
 * All incarnations that descend from one cluster therefore have the same two high bits, and are ordered by time. That
 * holds also for those that know nothing of each other, such as two restores of one backup.
 *
 * Without a clock, or with one that is behind `clusterId`, the result is only later than `clusterId`.
 *
 * @param clusterId - 32 hexadecimal digits
 */
export function nextIncarnation(
  clusterId: string,
  randomBytes: (length: number) => Uint8Array,
  wallClockMs?: number,
): string {
  const present = incarnationOf(clusterId);
  const random = BigInt(`0x${toHex(randomBytes(STEP_BYTES))}`);
  let step = 1n + random;
  if (wallClockMs !== undefined) {
    const noise = BigInt.asUintN(Number(RANDOM_BITS), random);
    const stamp = (BigInt(Math.floor(wallClockMs)) << RANDOM_BITS) + noise;
    const isClockBehind = BigInt.asUintN(STAMP_BITS, present - stamp) < CLOCK_ERROR_MS_MAX << RANDOM_BITS;
    // The smallest step, so that the clock catches up soon.
    step = isClockBehind ? 1n + noise : BigInt.asUintN(STAMP_BITS, stamp - present);
  }
  const next = BigInt.asUintN(HALF_BITS, present + step);
  return clusterId.slice(0, HALF_DIGITS) + next.toString(16).padStart(HALF_DIGITS, '0');
}

/**
 * Whether a cluster id is that of a later incarnation of the same cluster. The numbers wrap around, so half of them
 * count as later (RFC 1982).
 */
export function isLaterIncarnation(clusterId: string, than: string): boolean {
  if (clusterId.slice(0, HALF_DIGITS) !== than.slice(0, HALF_DIGITS)) return false;
  const ahead = BigInt.asUintN(HALF_BITS, incarnationOf(clusterId) - incarnationOf(than));
  return ahead > 0n && ahead < 1n << BigInt(HALF_BITS - 1);
}

function incarnationOf(clusterId: string): bigint {
  // Decode to bytes first, which refuses an invalid id.
  return BigInt(`0x${toHex(fromHex(clusterId).subarray(HALF_BYTES))}`);
}
