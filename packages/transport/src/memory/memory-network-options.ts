import type { Runtime } from '@flotilla/runtime';
import type { KeepAlive } from '../multiplex/options.js';
import type { TransportEvent } from '../observe.js';
import type { TlsIdentity, TransportLimits } from '../transport.js';
import type { Delay } from './delay.js';

/** Options for `MemoryNetwork`. */
export interface MemoryNetworkOptions {
  /** The runtime whose clock, timers and turns deliver the messages (default: the system's). */
  readonly runtime?: Runtime;
  /** Seed for all delays and losses (default: drawn from the runtime). */
  readonly seed?: number | string;
  /** The latency between any two nodes, until changed by `setLatency` (default 0). */
  readonly latency?: Delay;
  /** The limits of transports that have none of their own. */
  readonly limits?: Partial<TransportLimits>;
}

/** Options for `MemoryNetwork.transport`. */
export interface MemoryTransportOptions {
  /** The node's own clock (default: the network's). While it is paused, nothing is delivered to the node. */
  readonly runtime?: Runtime;
  readonly limits?: Partial<TransportLimits>;
  /** By default there is none, so a half-open connection lasts until it is used. */
  readonly keepAlive?: KeepAlive;
  /** The node's identity by certificate. With one, its connections do not count as loopback. */
  readonly tls?: TlsIdentity;
  readonly observe?: (event: TransportEvent) => void;
}
