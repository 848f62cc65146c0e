/** Limits of the endpoint. A request that would exceed one is refused with `Overloaded` and has no effect. */
export interface EndpointLimits {
  /** Requests of one connection without an answer. */
  readonly requestsInFlightMax: number;
  /** Watches of one connection. */
  readonly watchesMax: number;
  /** Bytes of answers that a connection has not taken; a client that does not read is cut off above it. */
  readonly unsentBytesMax: number;
  /** Long range scans in progress, across all connections. */
  readonly scansMax: number;
  /** Keys that one step of a scan looks at. Other work has its turn between steps. */
  readonly scanStepKeys: number;
  /** Events examined in one catch-up step. */
  readonly watchStepEvents: number;
  /** Time between two `watchProgress` of a watch that asked for them, in ms. */
  readonly progressIntervalMs: number;
  /** Watches end after their group has had no leader for this long, so that clients try another node (ms). */
  readonly leaderlessMs: number;
}

export const DEFAULT_ENDPOINT_LIMITS: EndpointLimits = {
  requestsInFlightMax: 4_096,
  watchesMax: 4_096,
  unsentBytesMax: 16 * 1_048_576,
  scansMax: 64,
  scanStepKeys: 2_048,
  watchStepEvents: 4_096,
  progressIntervalMs: 5_000,
  leaderlessMs: 3_000,
};
