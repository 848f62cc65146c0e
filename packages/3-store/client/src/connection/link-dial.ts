import { type FlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import { onAbort, type Runtime } from '@flotilla/runtime';
import type { Connection, Handshake, Transport } from '@flotilla/transport';
import { dialFailed, withOutcome } from '../client-errors.js';
import { backoffMs, DIAL_BACKOFF } from './backoff.js';

/** Other links are preferred to one whose dial takes longer than this, in ms. */
const SLOW_DIAL_MS = 1_000;

/** An address, and how to dial it. */
export interface DialTarget {
  /** Canonical. */
  readonly address: string;
  readonly transport: Transport;
  readonly handshake: Handshake;
  readonly runtime: Runtime;
}

export interface LinkDialOptions extends DialTarget {
  /** Called in the turn in which the connection must be attached. */
  opened(connection: Connection): void;
  failed(error: FlotillaError): void;
}

interface Opening extends PromiseWithResolvers<Connection> {
  readonly since: number;
  readonly controller: AbortController;
}

/** Dials one address, one dial at a time, and waits longer after each failure. */
export class LinkDial {
  /** Why the last dial failed, or the connection broke; undefined while it is open. */
  failure: FlotillaError | undefined;
  readonly #options: LinkDialOptions;
  #opening: Opening | undefined;
  #failures = 0;
  #notBefore = -Infinity;

  constructor(options: LinkDialOptions) {
    this.#options = options;
  }

  /** Whether a dial is in progress or may start. */
  get isViable(): boolean {
    const now = this.#options.runtime.now();
    return this.#opening === undefined ? now >= this.#notBefore : now < this.#opening.since + SLOW_DIAL_MS;
  }

  /** The last failure does not count, since a connection works. */
  succeeded(): void {
    this.#failures = 0;
    this.failure = undefined;
  }

  /** Allows the next dial immediately, even after a recent failure. */
  forgetFailure(): void {
    this.#notBefore = -Infinity;
  }

  /** Delays the next dial after a failed one or a broken connection. */
  recordFailure(error: FlotillaError): void {
    const { runtime } = this.#options;
    this.#failures++;
    this.failure = error;
    this.#notBefore = runtime.now() + backoffMs(runtime, DIAL_BACKOFF, this.#failures);
  }

  /** Starts a dial unless one is in progress. Returns the reason if it cannot. */
  begin(): FlotillaError | undefined {
    const { address, transport, handshake, runtime } = this.#options;
    if (this.#opening !== undefined) return undefined;
    const since = runtime.now();
    if (since < this.#notBefore) return this.failure ?? dialFailed(address, undefined);
    const opening: Opening = { since, controller: new AbortController(), ...Promise.withResolvers<Connection>() };
    // Waiters handle the rejection. Without waiters it does not matter.
    opening.promise.catch(() => undefined);
    this.#opening = opening;
    transport.dial(address, { handshake, signal: opening.controller.signal }).then(
      (connection) => this.#dialled(opening, connection),
      (error: unknown) => this.#failed(opening, toFlotillaError(error)),
    );
    return undefined;
  }

  /** Makes the dial in progress fail, if there is one. */
  abort(reason?: FlotillaError): void {
    this.#opening?.controller.abort(reason);
  }

  #dialled(opening: Opening, connection: Connection): void {
    this.#opening = undefined;
    this.succeeded();
    this.#options.opened(connection);
    opening.resolve(connection);
  }

  #failed(opening: Opening, cause: FlotillaError): void {
    // Nothing was sent, so all waiting requests fail with a definite outcome.
    const error = withOutcome(cause, 'definite');
    this.#opening = undefined;
    this.recordFailure(error);
    opening.reject(error);
    this.#options.failed(error);
  }

  /** The connection that is being dialled. Rejects as the dial does, or with the reason of the signal. */
  async connection(signal: AbortSignal): Promise<Connection> {
    const opening = this.#opening;
    if (opening === undefined) throw dialFailed(this.#options.address, this.failure);
    if (signal.aborted) throw toFlotillaError(signal.reason);
    const { promise, reject } = Promise.withResolvers<never>();
    const forget = onAbort(signal, () => reject(toFlotillaError(signal.reason)));
    try {
      return await Promise.race([opening.promise, promise]);
    } finally {
      forget();
    }
  }
}
