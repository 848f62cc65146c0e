import type { Runtime } from '@flotilla/runtime';
import type { TransportEvent, TransportMetrics } from '../observe.js';
import type { TransportLimits } from '../transport.js';
import type { IncomingRequests } from './incoming-requests.js';
import type { IntervalChecks } from './interval-checks.js';
import type { LaneChannels } from './lane-channels.js';
import type { KeepAlive } from './liveness.js';
import type { StallDetector } from './stall-detector.js';
import type { StreamLane } from './stream-lane.js';

/** Options shared by all connections of a transport. */
export interface MultiplexOptions {
  readonly runtime: Runtime;
  readonly limits: TransportLimits;
  /** Undefined: half-open connections are not detected. */
  readonly keepAlive: KeepAlive | undefined;
  readonly metrics: TransportMetrics;
  readonly observe: (event: TransportEvent) => void;
}

/**
 * The parts of a connection that WebSocket clients do not need. They are passed in, so that a client's bundle can omit
 * them.
 */
export interface ServingParts {
  readonly StreamLane: typeof StreamLane;
  readonly IncomingRequests: typeof IncomingRequests;
  readonly StallDetector: typeof StallDetector;
}

export interface ConnectionOptions extends MultiplexOptions {
  /** Undefined: a stream or a request from the other side breaks the connection. */
  readonly parts: ServingParts | undefined;
  /** Needed for a carrier with several channels. `DialledConnections` provides it. */
  readonly LaneChannels?: typeof LaneChannels;
  /** The timer of `keepAlive`, which the set of connections provides for all of them. */
  readonly keepAliveChecks?: IntervalChecks | undefined;
}
