import type { FlotillaClient } from '@flotilla/client';
import {
  checkNoneUnset,
  checkOptions,
  FLAG,
  type GuardedOptions,
  invalidArgument,
  invalidConfig,
} from '@flotilla/errors/internal';
import type { Credentials } from '@flotilla/node';
import { transportsOf } from '@flotilla/node';
import { bundleTransport, processName, readCredentials, SpiffePolicy, svidTransport } from '@flotilla/node/internal';
import { webSocketClientTransport } from '@flotilla/transport-ws/browser';
import { connectBy, type ConnectedClientOptions } from './connect-by.js';

/** Options for `connect`. */
export interface ConnectOptions extends ConnectedClientOptions {
  /**
   * For `wss:` and `quic:` addresses: the folder that `flotilla cert client` made, or its contents. With a token,
   * `wss:` and `wt:` need only `{ ca }`, the cluster's authority. `wss:` needs nothing if the address has a public
   * certificate.
   */
  readonly tls?: string | Credentials | Pick<Credentials, 'ca'>;
  /**
   * The SPIFFE id that servers must have, or all below a path: `spiffe://example.org/db/*`. It replaces the check of
   * the host, and needs `wss:`. A folder in `tls` is then read again for each new connection.
   */
  readonly spiffeServers?: string | readonly string[];
  /** Allows `ws:` beyond this computer, which anybody on the way can read and forge (default false). */
  readonly allowPlain?: boolean;
}

const OWN_OPTIONS = ['tls', 'spiffeServers', 'allowPlain'];
const GUARDED: GuardedOptions = {
  tls: "show no certificate, and trust the system's authorities",
  spiffeServers: 'check only the host names of servers',
};

/**
 * Connects to a cluster through any of its nodes. Give several addresses if you can: one that answers is enough. One
 * client serves any number of concurrent calls, and keeps the process running until `close`.
 *
 * @throws {FlotillaError} Unreachable after `connectTimeoutMs` (default 10 s). InvalidConfig or InvalidArgument for bad
 * options. Unauthorized, WrongCluster or IncompatibleVersion if all endpoints refuse the client.
 * @example
 * const client = await connect(['wss://10.0.0.1:7101', 'wss://10.0.0.2:7101'], { tls: 'tls/app' });
 * await client.put('greeting', 'hello');
 * await client.close();
 */
export async function connect(
  endpoints: string | readonly string[],
  given: ConnectOptions = {},
): Promise<FlotillaClient> {
  checkNoneUnset(given, GUARDED);
  checkOptions(given, { allowPlain: FLAG });
  const { tls, spiffeServers, allowPlain = false, ...options } = given;
  // Visitors must not learn the names of each other's computers.
  if (options.token === undefined) options.lockHolder ??= processName();
  const authority = authorityAlone(tls);
  if (authority !== undefined && options.token === undefined)
    throw invalidArgument('tls', 'tls with only ca needs a token, or else cert and key');
  const spiffe = SpiffePolicy.ofClient(spiffeServers);
  if (spiffe !== undefined) {
    if (options.transports !== undefined) throw invalidConfig('spiffeServers', 'has no effect on the given transports');
    spiffe.requireWss('endpoints', [endpoints].flat());
    const transport =
      tls === undefined || authority !== undefined
        ? bundleTransport(spiffe, authority)
        : await svidTransport(spiffe, () => readCredentials(tls as string | Credentials));
    return connectBy(() => [transport], endpoints, options, OWN_OPTIONS);
  }
  const credentials =
    tls === undefined || authority !== undefined ? undefined : await readCredentials(tls as string | Credentials);
  const newTransports = () =>
    isWorkerd() && tls === undefined
      ? [webSocketClientTransport(allowPlain ? { plainOffLoopback: 'i-know-this-is-insecure' } : {})]
      : transportsOf({ tls: credentials, allowPlain, ...(authority !== undefined && { authority }) });
  return connectBy(newTransports, endpoints, options, OWN_OPTIONS);
}

/** A framework may bundle its server for Node, and deploy it as a Worker. Only the web's WebSocket connects there. */
function isWorkerd(): boolean {
  return (globalThis as { navigator?: { userAgent?: string } }).navigator?.userAgent === 'Cloudflare-Workers';
}

function authorityAlone(tls: ConnectOptions['tls']): string | undefined {
  return typeof tls === 'object' && tls !== null && Object.keys(tls).join() === 'ca' ? tls.ca : undefined;
}
