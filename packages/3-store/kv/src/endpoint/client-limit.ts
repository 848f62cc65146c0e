import { type FlotillaError, overloaded } from '@flotilla/errors/internal';
import type { RemoteIdentity } from '@flotilla/transport';
import { hasCapability } from '@flotilla/wire/internal';
import { rightsBeforeToken } from '../access/connection-gate.js';

/**
 * So many clients without a token get in even when visitors have taken all the room: operators, and the application.
 */
const RESERVED_CONNECTIONS = 64;

/** A `visitor` has a token. A `server` carries the requests of its own clients, and does not count. */
export type ClientKind = 'visitor' | 'trusted' | 'server';

export function clientKindOf(remote: RemoteIdentity, hello: Uint8Array): ClientKind {
  if (remote.anonymous === true || hasCapability(hello, 'hasToken')) return 'visitor';
  return hasCapability(hello, 'isHop') && rightsBeforeToken(remote).role === 'admin' ? 'server' : 'trusted';
}

/** Counts the connections of clients over all listeners of a server. */
export class ClientLimit {
  readonly #max: number;
  readonly #open: Record<ClientKind, number> = { visitor: 0, trusted: 0, server: 0 };

  constructor(max: number) {
    this.#max = max;
  }

  /** Why there is no room for another connection; undefined if there is. */
  refusal(kind: ClientKind): FlotillaError | undefined {
    const { visitor, trusted } = this.#open;
    if (kind === 'server' || visitor + trusted < this.#max) return undefined;
    if (kind === 'trusted' && trusted < Math.min(this.#max, RESERVED_CONNECTIONS)) return undefined;
    return overloaded('connections of clients on this server (clientConnectionsMax)', this.#max);
  }

  opened(kind: ClientKind): void {
    this.#open[kind]++;
  }

  closed(kind: ClientKind): void {
    this.#open[kind]--;
  }
}
