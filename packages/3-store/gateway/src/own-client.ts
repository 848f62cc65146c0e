import { type CallOptions, FlotillaClient, type OpenTelemetry } from '@flotilla/client';
import { type ClusterView, coreOf, OWN_ADDRESS } from '@flotilla/client/internal';
import type { ClusterNode } from '@flotilla/cluster';
import { aborted, shutdown, timedOut } from '@flotilla/errors/internal';
import type { KvEndpoint } from '@flotilla/kv/endpoint';
import { type Runtime, withDeadline } from '@flotilla/runtime';
import type { Transport } from '@flotilla/transport';
import { ownTransport } from './own-transport.js';

/** A running server. */
export interface OwnClientOptions {
  /** See `ClientOptions.openTelemetry`. */
  readonly openTelemetry?: OpenTelemetry | undefined;
  readonly node: ClusterNode;
  readonly endpoint: KvEndpoint;
  readonly runtime: Runtime;
  /** Those of the node, which show its certificate to the other servers. They stay open. */
  readonly transports: readonly Transport[];
  /** The `value` of the client's locks that are taken without one (default: empty). */
  readonly lockHolder?: string;
}

/** That of the client's calls, in ms. */
const DEFAULT_TIMEOUT_MS = 10_000;
/** It watches for many visitors. */
const WATCHES_MAX = 65_536;

/** A server's client. It connects at the first call, since the cluster may not be founded before. */
export class OwnClient {
  connected: FlotillaClient | undefined;
  /** That of the connected client. */
  view: ClusterView | undefined;
  readonly #server: OwnClientOptions;
  readonly #closed = new AbortController();
  #connecting: Promise<FlotillaClient> | undefined;

  constructor(server: OwnClientOptions) {
    this.#server = server;
  }

  get({ timeoutMs: ms = DEFAULT_TIMEOUT_MS, signal }: CallOptions = {}): Promise<FlotillaClient> {
    if (this.connected !== undefined) return Promise.resolve(this.connected);
    const wait = (): Promise<FlotillaClient> => (this.#connecting ??= this.#connect());
    const waiting = withDeadline(this.#server.runtime, { ms, signal, expired: () => this.#notReadyAfter(ms) }, wait);
    return waiting.catch((cause: unknown) => {
      throw signal?.aborted === true ? aborted('the call was aborted', { outcome: 'definite', cause }) : cause;
    });
  }

  async #connect(): Promise<FlotillaClient> {
    const { node, endpoint, runtime, transports, openTelemetry } = this.#server;
    const { signal } = this.#closed;
    try {
      await node.whenReady(signal);
      const client = await FlotillaClient.connect({
        endpoints: [OWN_ADDRESS],
        transports: [...transports, ownTransport(node, endpoint)],
        runtime,
        signal,
        openTelemetry,
        lockHolder: this.#server.lockHolder,
        limits: { watchesMax: WATCHES_MAX },
      });
      this.view = coreOf(client).services.parts.view;
      return (this.connected = client);
    } catch (error) {
      this.#connecting = undefined;
      throw signal.aborted ? signal.reason : error;
    }
  }

  #notReadyAfter(ms: number): Error {
    const reasons = this.#server.node.readiness().flatMap(({ ok, detail }) => (ok ? [] : [detail]));
    const message = `this member was not ready within ${ms} ms, and nothing was changed: ${reasons.join('; ')}`;
    return timedOut('call', ms, { message, outcome: 'definite' });
  }

  async close(): Promise<void> {
    this.#closed.abort(shutdown('this member was stopped', { outcome: 'definite' }));
    await (await this.#connecting?.catch(() => undefined))?.close();
  }
}
