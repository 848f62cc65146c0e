import type { TransportMetrics } from '../observe.js';
import type { TransportLimits } from '../transport.js';
import type { ControlLane } from './control-lane.js';

/** What a lane needs from its connection. */
export interface LaneHost {
  readonly address: string;
  readonly limits: TransportLimits;
  /** The smaller of the limits of both sides. */
  readonly sendLimits: Pick<TransportLimits, 'frameBytesMax' | 'requestsInFlightMax'>;
  readonly metrics: TransportMetrics;
  /** Reports the failure of a user's callback. */
  report(error: Error): void;
}

/** Where a lane sends its pieces. */
export interface LaneOutlet {
  /** Short pieces with priority, in order with those of the lane. */
  readonly control: ControlLane;
  /** Something was queued: send it at the end of the turn. */
  wake(): void;
  /** Something was queued that can wait for the next turn, and may share a message by then. */
  wakeSoon(): void;
}
