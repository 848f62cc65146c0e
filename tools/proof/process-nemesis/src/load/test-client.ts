import { type ClientOptions, FlotillaClient } from '@flotilla/client';
import { FlotillaError, unreachable } from '@flotilla/errors/internal';
import { sleep } from '@flotilla/fleet';
import { systemRuntime } from '@flotilla/runtime/system';
import { webSocketTransport } from '@flotilla/transport-ws';

/** A client with its own transport. */
export interface TestClient extends AsyncDisposable {
  readonly client: FlotillaClient;
}

/** Options for a test client. */
export interface TestClientOptions {
  readonly endpoints: () => readonly string[];
  /** The only address that the client ever connects to. By default it can use all members. */
  readonly pinnedTo?: string | undefined;
  readonly options: Partial<ClientOptions>;
  /** Stops trying to connect. */
  readonly signal: AbortSignal;
}

/** Connects, with retries. Returns `undefined` if the signal aborts first. */
export async function connect(given: TestClientOptions): Promise<TestClient | undefined> {
  const { endpoints, pinnedTo, options, signal } = given;
  const transport = webSocketTransport({ runtime: systemRuntime });
  const restricted = pinnedTo === undefined ? transport : pinned(transport, pinnedTo);
  while (!signal.aborted) {
    try {
      const client = await FlotillaClient.connect({
        endpoints: pinnedTo === undefined ? endpoints() : [pinnedTo],
        transports: [restricted],
        runtime: systemRuntime,
        connectTimeoutMs: 2_000,
        ...options,
      });
      return {
        client,
        [Symbol.asyncDispose]: async () => {
          await client.close();
          await transport.close();
        },
      };
    } catch (error) {
      if (!(error instanceof FlotillaError)) throw error;
      await sleep(100, signal);
    }
  }
  await transport.close();
  return undefined;
}

type WebSocketTransport = ReturnType<typeof webSocketTransport>;

/** The transport, restricted to one address. */
function pinned(transport: WebSocketTransport, only: string): WebSocketTransport {
  return {
    schemes: transport.schemes,
    metrics: transport.metrics,
    listen: async (address, options) => await transport.listen(address, options),
    dial: async (address, options) => {
      if (address !== only) throw unreachable(address, `this client only connects to ${only}`);
      return await transport.dial(address, options);
    },
    reloadTls: (tls) => transport.reloadTls(tls),
    close: async () => await transport.close(),
    [Symbol.asyncDispose]: async () => await transport.close(),
  };
}
