import { VSHARD_COUNT } from '@flotilla/routing';
import { type Hello, understoodLevel } from '@flotilla/wire';

/** What the rebalancer must know about the clients of this node, since the node started. */
export class ClientTraffic {
  /** Requests by vShard. A counter wraps at 2^32. */
  readonly requests: Uint32Array = new Uint32Array(VSHARD_COUNT);
  /** Whether a client has connected whose ranges and watches cannot follow a split. */
  hasOldClients: boolean = false;

  count(vshard: number): void {
    this.requests[vshard] = (this.requests[vshard] ?? 0) + 1;
  }

  connected(hello: Hello): void {
    if (understoodLevel(hello) < 2) this.hasOldClients = true;
  }
}
