import type { WriteBudget } from '@flotilla/cluster/internal';
import type { Runtime } from '@flotilla/runtime';
import type { KvGroups } from '../state-machine/kv-groups.js';
import type { FullNode } from './endpoint-node.js';
import type { HistoryReaders } from './history-readers.js';
import type { LeaderCache } from './leader-cache.js';
import type { RequestMeter } from './request-meter.js';

/** The parts of an endpoint that its services share. */
export interface EndpointContext {
  /** The groups are not key-value stores, so requests for keys are refused. */
  readonly adminOnly?: boolean;
  readonly node: FullNode;
  readonly groups: KvGroups;
  readonly runtime: Runtime;
  readonly limits: EndpointLimits;
  readonly leaders: LeaderCache;
  readonly readers: HistoryReaders;
  readonly meter: RequestMeter;
  /** Counts a request, so that the rebalancer can split a busy group. */
  readonly countRequest: (group: number, keyspace: number, vshard: number | undefined) => void;
  /** Undefined unless another member copies the group. */
  readonly writeBudgetOf: (group: number) => WriteBudget | undefined;
}

/** Limits of the endpoint. A request that would exceed one is refused with `Overloaded` and has no effect. */
export interface EndpointLimits {
  /** Requests in flight per connection. */
  readonly requestsInFlightMax: number;
  /** Watches per connection. */
  readonly watchesMax: number;
  /** Bytes of unsent answers per connection. A client that lets more pile up is disconnected. */
  readonly unsentBytesMax: number;
  /** Long range scans in progress, across all connections. */
  readonly scansMax: number;
  /** Keys that one step of a scan visits. Other work runs between steps. */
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
