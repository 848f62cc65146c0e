import { VSHARD_COUNT } from '@flotilla/routing';
import type { Runtime } from '@flotilla/runtime';
import { type Hello, understoodLevel } from '@flotilla/wire';

/** A client of the first release holds automatic splits back for this long after it connected (ms). */
const OLD_CLIENT_MS = 7 * 24 * 3_600_000;

/** What the rebalancer must know about the clients of this node. */
export class ClientTraffic {
  /** Requests by vShard since the node started. A counter wraps at 2^32. */
  readonly requests: Uint32Array = new Uint32Array(VSHARD_COUNT);
  readonly #runtime: Runtime;
  #oldClientAtMs = -Infinity;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  count(vshard: number): void {
    this.requests[vshard] = (this.requests[vshard] ?? 0) + 1;
  }

  connected(hello: Hello): void {
    if (understoodLevel(hello) < 2) this.#oldClientAtMs = this.#runtime.now();
  }

  /** Whether a client connected lately whose ranges and watches cannot follow a split. */
  get hasOldClients(): boolean {
    return this.#runtime.now() - this.#oldClientAtMs < OLD_CLIENT_MS;
  }
}
