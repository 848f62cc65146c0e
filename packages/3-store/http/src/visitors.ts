import type { FlotillaClient, Keyspace } from '@flotilla/client';
import { type ClientCore, coreOf, inScope, linkedAbort, type SessionClaim } from '@flotilla/client/internal';
import { unauthorized } from '@flotilla/errors/internal';
import { type EndpointAccess, RequestGate } from '@flotilla/kv/internal/endpoint';
import type { VerifiedToken } from '@flotilla/protocol/internal';
import { onAbort, type Runtime } from '@flotilla/runtime';
import type { ApiRequest } from './exchange.js';

const BEARER = /^Bearer +/i;

/** Finds out who sent a request. */
export class Visitors {
  readonly client: FlotillaClient;
  readonly access: EndpointAccess;
  readonly runtime: Runtime;
  readonly #trusted: Visitor;

  constructor(client: FlotillaClient, access: EndpointAccess) {
    this.client = client;
    this.access = access;
    this.runtime = access.runtime;
    this.#trusted = new Visitor(client, access.runtime, undefined);
  }

  /** A token counts even where none is needed. Rejects with Unauthorized. */
  async of(request: ApiRequest): Promise<Visitor> {
    const header = request.header('authorization') ?? '';
    if (BEARER.test(header)) {
      const text = header.replace(BEARER, '');
      const gate = new RequestGate(this.access, text, await this.access.tokens.verify(text));
      return new Visitor(this.client, this.runtime, gate);
    }
    if (!/^Bearer$/i.test(header) && request.isTrusted()) return this.#trusted;
    const others = request.whoIsTrusted === undefined ? '' : `. ${request.whoIsTrusted}`;
    throw unauthorized(`this request needs a token, in the header "Authorization: Bearer TOKEN"${others}`);
  }
}

/** The sender of a request. Routes reach the cluster only through its client, whose gate checks every command. */
export class Visitor {
  /** Both are undefined if it has all rights. */
  readonly gate: RequestGate | undefined;
  readonly token: VerifiedToken | undefined;
  readonly client: Keyspace;
  /** That of `client`. */
  readonly core: ClientCore;
  readonly runtime: Runtime;

  constructor(server: Keyspace, runtime: Runtime, gate: RequestGate | undefined, claim?: SessionClaim) {
    this.gate = gate;
    this.token = gate?.token;
    this.client = inScope(server, { principal: { gate, claim } });
    this.core = coreOf(this.client);
    this.runtime = runtime;
  }

  /** Ends the leases that its client took, and has not handed over. */
  close(): Promise<void> {
    return this.core.services.close();
  }

  /** A controller that aborts with the reason when the token ends, or when `gone` aborts. Abort it after use. */
  abortAtTokenEnd(gone?: AbortSignal): AbortController {
    const controller = linkedAbort(gone);
    if (this.gate === undefined || controller.signal.aborted) return controller;
    const stop = this.gate.onEnd((reason) => controller.abort(reason));
    onAbort(controller.signal, stop);
    return controller;
  }
}
