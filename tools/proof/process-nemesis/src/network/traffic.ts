/**
 * The conditions for the bytes from one member to another. TCP hides packet loss, so no bytes are lost in the middle of
 * a connection: a bad network shows as delays, silence and resets.
 */
export type Traffic =
  | { readonly kind: 'open' }
  /** Buffered until the direction opens. Then everything arrives late, as after retransmissions. */
  | { readonly kind: 'held' }
  /** Lost, while the connection stays open. When the direction opens, connections that lost bytes are reset. */
  | { readonly kind: 'swallowed' }
  | { readonly kind: 'slow'; readonly latencyMs: number; readonly bytesPerSecond: number }
  /** Each chunk waits for `stallMs` with probability `stalls`, and resets its connection with probability `resets`. */
  | { readonly kind: 'lossy'; readonly stalls: number; readonly stallMs: number; readonly resets: number };

/** Bytes are forwarded without delay. */
export const OPEN: Traffic = { kind: 'open' };

/** Whether bytes arrive at all. */
export function carries(traffic: Traffic): boolean {
  return traffic.kind !== 'held' && traffic.kind !== 'swallowed';
}
