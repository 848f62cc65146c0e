// Clients before release 0.7 compute the group of a keyspace from its id, and cannot read where keyspaces have moved.
import { type FlotillaError, invalidArgument } from '@flotilla/errors/internal';
import type { ClusterMap, WatchMessage } from '@flotilla/protocol';
import {
  decodeCommand,
  groupOfKeyspace,
  type LaneRequest,
  type ProposeMessage,
  type ReadMessage,
} from '@flotilla/protocol/internal';
import type { RoutingTable } from '@flotilla/routing';
import { decodeSessionEnvelope, hasCapability } from '@flotilla/wire/internal';
import type { KvGroups } from '../state-machine/kv-groups.js';

export function isOlderClient(hello: Uint8Array): boolean {
  return !hasCapability(hello, 'followsKeyspaces');
}

/** A map encodes each table once. */
const WITHOUT_MOVES = new WeakMap<RoutingTable, RoutingTable>();

/** The map in the form that such a client reads. */
export function olderMap(map: ClusterMap): ClusterMap {
  const { keyspaces, ...routing } = map.routing;
  if (keyspaces === undefined) return map;
  if (!WITHOUT_MOVES.has(map.routing)) WITHOUT_MOVES.set(map.routing, routing);
  return { ...map, routing: WITHOUT_MOVES.get(map.routing) as RoutingTable };
}

/** Why such a client cannot use a keyspace. It would retry WrongOwner for ever. */
export function movedAway(
  { keyspaces }: RoutingTable,
  message: ProposeMessage | ReadMessage | WatchMessage,
): FlotillaError | undefined {
  if (keyspaces === undefined) return undefined;
  const keyspace = keyspaceOf(message);
  const group = groupOfKeyspace(keyspace, keyspaces);
  return group === groupOfKeyspace(keyspace) ? undefined : mustUpgrade(`the keyspace has moved to group ${group}`);
}

/** Such a client would write a backup without the keyspaces that have moved. @throws {FlotillaError} InvalidArgument */
export function refuseIncompleteBackup({ keyspaces }: RoutingTable, request: LaneRequest): void {
  if (isOfBackup(request) && keyspaces !== undefined)
    throw mustUpgrade('keyspaces of this cluster have moved to other groups');
}

/** A client before release 0.9 would leave out the files of named databases. @throws {FlotillaError} InvalidArgument */
export function refuseBackupWithoutDatabases({ files }: KvGroups, hello: Uint8Array, request: LaneRequest): void {
  if (!isOfBackup(request) || hasCapability(hello, 'backsUpDatabases') || files?.needsNewerBackup() !== true) return;
  const message = 'this cluster has databases that a program before release 0.9 cannot back up. Upgrade this program';
  throw invalidArgument('client', 'too old to back up databases', { message });
}

function isOfBackup(request: LaneRequest): boolean {
  return request.kind === 'export' || (request.kind === 'admin' && request.request.op === 'backupBegin');
}

function keyspaceOf(message: ProposeMessage | ReadMessage | WatchMessage): number {
  if (message.kind === 'watch') return message.keyspace;
  try {
    const holder = message.kind === 'read' ? message : decodeSessionEnvelope(message.envelope);
    return 'command' in holder ? decodeCommand(holder.command).keyspace : 0;
  } catch {
    // Whoever serves the request refuses it.
    return 0;
  }
}

function mustUpgrade(reason: string): FlotillaError {
  const message = `${reason}, which a client before release 0.7 cannot follow. Upgrade this client`;
  return invalidArgument('client', 'too old to follow keyspaces', { message });
}
