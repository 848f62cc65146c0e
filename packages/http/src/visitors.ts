import type { FlotillaClient } from '@flotilla/client';
import { onBehalfOf, runtimeOf, type SessionClaim } from '@flotilla/client/internal';
import { unauthorized } from '@flotilla/errors/internal';
import { type EndpointAccess, TOKEN_BYTES_MAX, type VerifiedToken } from '@flotilla/kv/internal/protocol';
import { onAbort, type Runtime } from '@flotilla/runtime';
import type { ApiRequest } from './exchange.js';

/** Verified tokens that are kept. The oldest is evicted. */
const TOKENS_MAX = 4_096;
/** A token is verified again after this time, in ms. That is how a handler outside a server learns of revocations. */
const VERIFIED_MS = 2_000;
/** Interval between two checks of the token of a stream or of a request that waits, in ms. */
const CHECK_MS = 1_000;
const BEARER = /^Bearer +/i;
const NOTHING = (): void => undefined;

type Client = ReturnType<typeof onBehalfOf>;

interface Verification {
  readonly visitor: Promise<Visitor>;
  readonly at: number;
}

/** Finds out who sent a request. */
export class Visitors {
  readonly client: FlotillaClient;
  readonly access: EndpointAccess;
  readonly runtime: Runtime;
  readonly #trusted: Visitor;
  readonly #verified = new Map<string, Verification>();

  constructor(client: FlotillaClient, access: EndpointAccess) {
    this.client = client;
    this.access = access;
    this.runtime = runtimeOf(client);
    this.#trusted = new Visitor(this, undefined, '');
  }

  /** A token counts even where none is needed. Throws or rejects with Unauthorized. */
  of(request: ApiRequest): Visitor | Promise<Visitor> {
    const header = request.header('authorization') ?? '';
    if (BEARER.test(header)) return this.withToken(header.replace(BEARER, ''));
    if (!/^Bearer$/i.test(header) && request.isTrusted()) return this.#trusted;
    throw unauthorized('this request needs a token, in the header "Authorization: Bearer TOKEN"');
  }

  async withToken(text: string): Promise<Visitor> {
    const known = this.#verified.get(text);
    const isFresh = known !== undefined && this.runtime.now() - known.at < VERIFIED_MS;
    const visitor = await (isFresh ? known.visitor : this.#verify(text));
    const token = visitor.token as VerifiedToken;
    if (token.expiresAtMs <= this.runtime.wallClock()) throw unauthorized('the token has expired');
    const revocation = this.access.tokens?.revocation(token);
    if (revocation !== undefined) throw revocation;
    return visitor;
  }

  /** Requests that arrive together share one verification. Refused tokens evict no valid ones. */
  #verify(text: string): Promise<Visitor> {
    if (text.length > TOKEN_BYTES_MAX) throw unauthorized(`a token has at most ${TOKEN_BYTES_MAX} bytes`);
    const visitor = this.access.verify(text).then(
      (token) => {
        const [oldest] = this.#verified.keys();
        if (oldest !== undefined && this.#verified.size > TOKENS_MAX) this.#verified.delete(oldest);
        return new Visitor(this, token, text);
      },
      (error: unknown) => {
        this.#verified.delete(text);
        throw error;
      },
    );
    this.#verified.delete(text);
    this.#verified.set(text, { visitor, at: this.runtime.now() });
    return visitor;
  }
}

/** The sender of a request. Routes reach the cluster only through its client, which checks every command. */
export class Visitor {
  /** Undefined: it has all rights. */
  readonly token: VerifiedToken | undefined;
  readonly client: Client;
  readonly runtime: Runtime;
  readonly #visitors: Visitors;
  readonly #text: string;

  constructor(visitors: Visitors, token: VerifiedToken | undefined, text: string, claim?: SessionClaim) {
    this.token = token;
    this.client = onBehalfOf(visitors.client, { token, meters: visitors.access.subjects, claim });
    this.runtime = visitors.runtime;
    this.#visitors = visitors;
    this.#text = text;
  }

  /** The same visitor with a client for one request. Closing that client ends the leases that it took. */
  withOwnClient(claim?: SessionClaim): Visitor {
    return new Visitor(this.#visitors, this.token, this.#text, claim);
  }

  /** The id of a lock names keyspaces by number. The client learns their names at its first call on each. */
  async learnKeyspaces(): Promise<void> {
    const names = new Set(this.token?.grants.map(({ keyspace }) => keyspace));
    const learn = async (name: unknown): Promise<unknown> =>
      typeof name === 'string' && this.client.keyspace(name).leases.get(1);
    await Promise.allSettled(Array.from(names, learn));
  }

  /** Counts something that is open, until the result is called. @throws {FlotillaError} Overloaded */
  enter(count: 'watches' | 'requestsInFlight'): () => void {
    if (this.token === undefined) return NOTHING;
    const meter = this.#visitors.access.subjects.of(this.token);
    meter.open(this.token.limits, count);
    return () => meter.close(count);
  }

  /** Rejects once the token has expired or is revoked. */
  async recheck(): Promise<void> {
    if (this.token !== undefined) await this.#visitors.withToken(this.#text);
  }

  /** Aborts when the sender has gone, or with the reason when the token ends. Abort it after use. */
  stay(gone?: AbortSignal): AbortController {
    const stay = new AbortController();
    const { token, runtime } = this;
    const watchToken = (): void => {
      if (token === undefined || stay.signal.aborted) return;
      const ms = Math.max(1, Math.min(CHECK_MS, token.expiresAtMs - runtime.wallClock()));
      const timer = runtime.setTimer(ms, () => {
        forget();
        this.recheck().then(watchToken, (error: unknown) => stay.abort(error));
      });
      const forget = onAbort(stay.signal, () => timer.cancel());
    };
    if (gone?.aborted === true) stay.abort();
    else if (gone !== undefined)
      onAbort(
        stay.signal,
        onAbort(gone, () => stay.abort()),
      );
    watchToken();
    return stay;
  }
}
