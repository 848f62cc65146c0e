import { record } from '@flotilla/errors/internal';
import type { EmbeddedServer, ServeOptions } from './embedded/embedded-server.js';
import { embeddedServerOf, startEmbedded } from './embedded/start-embedded.js';
import { closingOnFailure } from './embedded/start-in-program.js';

/**
 * Runs a server inside this program. Resolves once it listens, which is before the cluster has its founders together:
 * await `ready` for that. It installs no signal handlers.
 *
 * @throws {FlotillaError} StorageLocked, StorageCorrupt, StorageFailed, StorageFull, InvalidConfig, AddressInUse,
 * IncompatibleVersion
 * @example
 * const server = await serve({ folder: 'data', listen: 'ws://127.0.0.1:7101' });
 * await server.ready();
 */
export async function serve(options: ServeOptions): Promise<EmbeddedServer> {
  record('options', options);
  return embeddedServerOf(await closingOnFailure(options, () => startEmbedded(options)));
}
