import type { NodeStorage } from '@flotilla/storage';
import { openNodeStorage } from '@flotilla/storage-node';
import type { Transport } from '@flotilla/transport';
import type { PageHttp } from '@flotilla/transport-ws/internal';
import { CertificateProofVerifier } from '../certificates/proof-verifier.js';
import { denoHere } from '../deno/deno.js';
import { lacksQuicPermissions } from '../deno/serve-permissions.js';
import type { ServerLifecycle } from '../lifecycle/server-lifecycle.js';
import { logTransportEvent } from '../log/logger.js';
import { borrowedTransports } from '../transports/borrowed-transports.js';
import { transportsOf } from '../transports/transports.js';
import { type TransportSettings, webSocketTransportOf } from '../transports/web-socket.js';
import { listenerConnectionsOf } from './connection-limits.js';
import { FolderWatch } from './folder-watch.js';
import { checkDataFolder, checkMount } from './preconditions.js';
import { builtInAddresses, type ServerConfig } from './server-config.js';
import { readServerIdentity, type TlsResources } from './tls.js';

/** What a node stands on, whether it has one group or many. */
export interface Resources extends TlsResources, AsyncDisposable {
  readonly transports: readonly Transport[];
  readonly storage: NodeStorage;
  /** Undefined if the program has given the storage. */
  readonly folder: FolderWatch | undefined;
}

/**
 * Reads the certificates, and opens transports and storage. Checks preconditions before it writes anything.
 *
 * @throws {FlotillaError} StorageLocked, StorageCorrupt, StorageFailed, StorageFull, InvalidConfig, IncompatibleVersion
 */
export async function openResources(
  config: ServerConfig,
  { logger, runtime }: ServerLifecycle,
  pageHttp?: PageHttp,
): Promise<Resources> {
  const { spiffe, dataFolder, blockingWrites } = config;
  // First, since certificates may be on that disk, too.
  if (config.dataMount !== undefined) await checkMount(config.dataMount);
  const identity = await readServerIdentity(config);
  // On Deno this check would need more permissions than the server, so opening the storage reports the problem.
  if (config.storage === undefined && denoHere() === undefined) await checkDataFolder(dataFolder);
  await using stack = new AsyncDisposableStack();
  const proofs =
    identity &&
    new CertificateProofVerifier({
      tls: identity.tls,
      addresses: () => config.node.advertise ?? config.node.listen,
      wallClock: () => runtime.wallClock(),
      spiffe,
    });
  const settings: TransportSettings = {
    tls: identity?.tls,
    proofs,
    listenPages: config.listenPages,
    // A seed may be a name that stands for this server.
    aliases: builtInAddresses(config, [...(config.node.advertise ?? []), ...(config.node.seeds ?? [])]),
    pageHttp,
    allowPlain: config.allowPlain,
    allowedOrigins: config.allowedOrigins,
    limits: { connectionsMax: listenerConnectionsOf(config) },
    observe: (event) => logTransportEvent(logger, event),
    warn: (text) => logger.warn('transport.insecure', { note: text }),
  };
  if (lacksQuicPermissions(config.node.listen, denoHere())) {
    logger.warn('transport.quic_needs_permissions', {
      note: 'quic: may stall behind tunnels and NATs, and be silent at a second address; run Deno with --allow-net for all hosts and --allow-sys=networkInterfaces, or use wss:',
    });
  }
  const builtIn = spiffe === undefined ? transportsOf(settings) : [webSocketTransportOf(settings, spiffe)];
  for (const transport of builtIn) stack.use(transport);
  const storage = config.storage ?? stack.use(await openNodeStorage({ folder: dataFolder, runtime, blockingWrites }));
  const folder = config.storage === undefined ? stack.use(new FolderWatch(dataFolder, runtime, logger)) : undefined;
  const kept = stack.move();
  return {
    identity,
    transports: borrowedTransports([...(config.transports ?? []), ...builtIn]),
    storage,
    folder,
    reloadTls: (tls) => {
      for (const part of [...builtIn, proofs]) part?.reloadTls(tls);
    },
    [Symbol.asyncDispose]: () => kept[Symbol.asyncDispose](),
  };
}
