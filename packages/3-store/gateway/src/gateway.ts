import { type CallOptions, coreOf, type FlotillaClient } from '@flotilla/client/internal';
import { accessOf } from '@flotilla/cluster/internal';
import { keyedRequests } from '@flotilla/idempotency/internal';
import { tokenVerifier } from '@flotilla/tokens/internal';
import { internalsOf } from '@flotilla/kv/internal/endpoint';
import { OwnClient, type OwnClientOptions } from './own-client.js';
import { ServerRelay } from './server-relay.js';

/** Options for `startGateway`. */
export interface GatewayOptions extends OwnClientOptions {
  /** Gets warnings. Their fields may contain text from visitors. */
  readonly log?: (event: string, fields: Readonly<Record<string, unknown>>) => void;
}

/** What a server adds around its endpoint. */
export interface Gateway extends AsyncDisposable {
  /**
   * The server's own client, which has all rights. The first call connects it, once the node is ready. Rejects with
   * Timeout, Aborted or Shutdown. Do not close it.
   */
  client(options?: CallOptions): Promise<FlotillaClient>;
  /** That client, if it is connected. */
  readonly connected: FlotillaClient | undefined;
  /** Closes the client. Call it before the node stops. Idempotent. */
  stop(): Promise<void>;
}

/** Gives a server a client of its own cluster, and lets its endpoint use that. Opens no connection until then. */
export function startGateway(options: GatewayOptions): Gateway {
  const own = new OwnClient(options);
  const relay = new ServerRelay(own, options.node, options.runtime);
  internalsOf(options.endpoint).attach({
    tokens: tokenVerifier(() => accessOf(options.node), options.runtime),
    keyspace: async (name, create) => coreOf(await own.get()).services.named.entry(name, create),
    log: (refusal) => options.log?.('access.refused', { ...refusal }),
    once: keyedRequests(() => own.get()),
    relay,
  });
  const stop = (): Promise<void> => {
    relay.stop();
    return own.close();
  };
  return {
    client: (call) => own.get(call),
    get connected() {
      return own.connected;
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
}
