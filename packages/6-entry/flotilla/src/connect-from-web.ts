import type { FlotillaClient } from '@flotilla/client';
import { record } from '@flotilla/errors/internal';
import { basicRuntime } from '@flotilla/runtime/system';
import type { PeerProof } from '@flotilla/transport';
import { defaultClientTransport } from '@flotilla/transport-ws/internal/browser';
import { connectBy, type ConnectedClientOptions } from './connect-by.js';

/** Options for `connect` in pages, workers and on edge platforms. */
export interface ConnectOptions extends ConnectedClientOptions {
  /** Instead of a token: proves over `wss:` that this client has a certificate. See `certificateProof`. */
  readonly proof?: PeerProof;
}

/**
 * Connects to a cluster by the WebSocket of the web. Rejects with InvalidConfig for bad options, and as
 * `FlotillaClient.connect` does.
 */
export async function connect(
  endpoints: string | readonly string[],
  given: ConnectOptions = {},
): Promise<FlotillaClient> {
  record('options', given);
  const { proof, ...options } = given;
  const { runtime = basicRuntime } = options;
  return connectBy(() => [defaultClientTransport(runtime, proof)], endpoints, options, ['proof']);
}
