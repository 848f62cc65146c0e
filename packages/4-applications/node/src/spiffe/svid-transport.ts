import { invalidConfig } from '@flotilla/errors/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import type { Transport } from '@flotilla/transport';
import { validateClientIdentity } from '../certificates/server-identity.js';
import { whenSettled } from '../certificates/settled-files.js';
import { type TlsFiles, webSocketTransportOf } from '../transports/web-socket.js';
import { RenewingTransport } from './renewing-transport.js';
import type { SpiffePolicy } from './spiffe-policy.js';

/**
 * The transport of a client that identifies servers by SPIFFE ids, and follows the files of its own certificate.
 *
 * @throws {FlotillaError} InvalidConfig
 */
export async function svidTransport(spiffe: SpiffePolicy, readFiles: () => Promise<TlsFiles>): Promise<Transport> {
  const read = async (): Promise<TlsFiles> =>
    validateClientIdentity(await readFiles(), { nowMs: systemRuntime.wallClock(), nodeId: undefined, spiffe }).tls;
  const first = await whenSettled(systemRuntime, read);
  const transport = webSocketTransportOf({ tls: first, allowPlain: false }, spiffe);
  return new RenewingTransport(transport, { first, read });
}

/** The same for a client with a token, which has only the bundle. @throws {FlotillaError} InvalidConfig */
export function bundleTransport(spiffe: SpiffePolicy, bundle: string | undefined): Transport {
  if (bundle === undefined) throw invalidConfig('spiffeServers', 'needs certificates: --tls-ca, or tls in a program');
  return webSocketTransportOf({ tls: undefined, authority: spiffe.trusted(bundle), allowPlain: false }, spiffe);
}
