import type { Runtime } from '@flotilla/runtime';
import { type Backoff, backoffMs } from './backoff.js';
import type { NodeLink } from './node-link.js';

/** Backoff for an endpoint whose dials reach only nodes that are already connected. */
const REDIAL_BACKOFF: Backoff = { firstMs: 20, maxMs: 30_000 };

interface Search {
  failures: number;
  notBefore: number;
  /** The extra link that this search is dialling. */
  dialling: NodeLink | undefined;
}

/**
 * Endpoints shared by several nodes: a load balancer, or a name with several addresses. Each dial may reach another
 * node, so redialling can find one that is otherwise unreachable.
 */
export class SharedEndpoints {
  readonly #runtime: Runtime;
  readonly #open: (address: string) => NodeLink;
  readonly #searches = new Map<string, Search>();

  /** @param open Creates an extra link to an address */
  constructor(runtime: Runtime, open: (address: string) => NodeLink) {
    this.#runtime = runtime;
    this.#open = open;
  }

  /** Dials an endpoint once more, unless that was tried a moment ago. */
  redial(endpoint: NodeLink): void {
    const { address } = endpoint;
    const search = this.#searches.get(address) ?? { failures: 0, notBefore: -Infinity, dialling: undefined };
    this.#searches.set(address, search);
    if (search.dialling !== undefined || this.#runtime.now() < search.notBefore) return;
    search.dialling = this.#open(address);
    search.dialling.preconnect();
  }

  /** An extra link opened or failed. `found` is true if it reaches a node that no other link does. */
  settled(link: NodeLink, found: boolean): void {
    const search = this.#searches.get(link.address);
    if (search?.dialling !== link) return;
    search.dialling = undefined;
    search.failures = found ? 0 : search.failures + 1;
    search.notBefore = found
      ? -Infinity
      : this.#runtime.now() + backoffMs(this.#runtime, REDIAL_BACKOFF, search.failures);
  }
}
