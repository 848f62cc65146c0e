import { descriptorsForClients } from '@flotilla/transport-ws/internal';
import type { ServerConfig } from './server-config.js';

const DEFAULT_CLIENT_CONNECTIONS_MAX = 10_000;
/** What each listener keeps for members, their own clients and operators. */
const RESERVED_CONNECTIONS = 1_024;

type Limited = Pick<ServerConfig, 'clientConnectionsMax'>;

/** The limit on the connections of clients: the setting, unless the process may not open that many sockets. */
export function clientConnectionsOf({ clientConnectionsMax = DEFAULT_CLIENT_CONNECTIONS_MAX }: Limited): number {
  return Math.min(clientConnectionsMax, descriptorsForClients());
}

/** The limit of each listener, which clients cannot reach. Unfinished handshakes may take a quarter of it. */
export function listenerConnectionsOf(config: Limited): number {
  return Math.ceil(((clientConnectionsOf(config) + RESERVED_CONNECTIONS) * 4) / 3);
}
