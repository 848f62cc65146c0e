import type { FlotillaClient } from '@flotilla/client';
import { checkOptions, FLAG, invalidArgument } from '@flotilla/errors/internal';
import { transportsOf } from '@flotilla/node';
import { connectBy, type ConnectedClientOptions } from './connect-by.js';
import { type Credentials, readCredentials } from './credentials.js';

/** Options for `connect`. */
export interface ConnectOptions extends ConnectedClientOptions {
  /**
   * For `wss:` and `quic:` addresses: the folder that `flotilla cert client` made, or its contents. With a token, `wss:`
   * needs only `{ ca }`, the cluster's authority, or nothing if the address has a public certificate.
   */
  readonly tls?: string | Credentials | Pick<Credentials, 'ca'>;
  /** Allows `ws:` beyond this computer, which anybody on the way can read and forge (default false). */
  readonly allowPlain?: boolean;
}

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
  checkOptions(given, { allowPlain: FLAG });
  const { tls, allowPlain = false, ...options } = given;
  const authority = authorityAlone(tls);
  if (authority !== undefined && options.token === undefined)
    throw invalidArgument('tls', 'tls with only ca needs a token, or else cert and key');
  const credentials =
    tls === undefined || authority !== undefined ? undefined : await readCredentials(tls as string | Credentials);
  const newTransports = () => transportsOf({ tls: credentials, authority, allowPlain });
  return connectBy(newTransports, endpoints, options, ['tls', 'allowPlain']);
}

function authorityAlone(tls: ConnectOptions['tls']): string | undefined {
  return typeof tls === 'object' && tls !== null && Object.keys(tls).join() === 'ca' ? tls.ca : undefined;
}
