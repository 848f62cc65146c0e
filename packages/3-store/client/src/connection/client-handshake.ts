import { incompatibleVersion } from '@flotilla/errors/internal';
import { utf8Encode } from '@flotilla/bytes/internal';
import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import { decodeGreeting } from '@flotilla/protocol/internal';
import type { Handshake } from '@flotilla/transport';
import {
  ClientCapability,
  decodeHello,
  decodeRefusal,
  encodeHello,
  encodeRefusal,
  isLaterIncarnation,
  levelCapabilities,
  SERVING_LEVEL,
  understoodLevel,
  WIRE_VERSIONS,
} from '@flotilla/wire/internal';

/** A hello has at most 4 KiB. */
const TOKEN_IN_HELLO_BYTES_MAX = 4_000;

/** The cluster that a client belongs to; undefined until a node reports it. */
export interface ClusterIdentity {
  clusterId: string | undefined;
}

/**
 * The handshake of a client. It has no node id, and adopts the cluster of the first node that it reaches. After a
 * recovery, it follows the new incarnation of that cluster and never returns to the old one.
 */
export function clientHandshake(client: ClusterIdentity, isHop: boolean = false): Handshake {
  const role = isHop ? ClientCapability.isHop : ClientCapability.asksForRelay | ClientCapability.asksForGreeting;
  return {
    isPublic: true,
    hello: () =>
      encodeHello({
        role: 'client',
        versions: WIRE_VERSIONS,
        clusterId: client.clusterId,
        nodeId: 0,
        incarnation: undefined,
        clusterEpoch: 0,
        hostEpoch: 0,
        addresses: [],
        // Servers of release 0.11 read this level and these bits.
        capabilities: [
          ...levelCapabilities(2),
          role |
            ClientCapability.readsGenerations |
            ClientCapability.followsKeyspaces |
            ClientCapability.backsUpDatabases,
        ],
      }),
    verify: (bytes, remote) => {
      const hello = decodeHello(bytes);
      if (understoodLevel(hello) < SERVING_LEVEL) throw serverTooOld(remote.address);
      const { clusterId, greeting } = hello;
      // A malformed greeting fails the dial.
      if (greeting !== undefined) decodeGreeting(greeting);
      adoptCluster(client, clusterId, remote.address);
    },
    refusal: encodeRefusal,
    refused: (bytes, remote) => {
      const error = decodeRefusal(bytes);
      // In the node's error, `ours` is the node's cluster.
      return isFlotillaError(error, 'WrongCluster') ? wrongCluster(remote.address, error.details.ours, client) : error;
    },
  };
}

/**
 * Adopts a node's cluster, if it is the first that the client sees or a later incarnation of its own.
 *
 * @throws {FlotillaError} WrongCluster
 */
export function adoptCluster(client: ClusterIdentity, theirs: string | undefined, from: string): void {
  const { clusterId } = client;
  if (theirs === undefined || theirs === clusterId) return;
  if (clusterId !== undefined && !isLaterIncarnation(theirs, clusterId)) throw wrongCluster(from, theirs, client);
  client.clusterId = theirs;
}

/** A hello names no release, so the level that the server understands stands for it. */
function serverTooOld(address: string): FlotillaError {
  const step = address.startsWith('port:') ? 'Reload or close the other tabs' : 'Upgrade the servers first';
  const message = `${address} runs a release before 0.11, or has a maxClusterLevel below 11. ${step}`;
  return incompatibleVersion('release 0.11 or later', 'an earlier release', message);
}

function wrongCluster(address: string, theirs: string, { clusterId }: ClusterIdentity): FlotillaError<'WrongCluster'> {
  const ours = clusterId ?? '';
  return new FlotillaError('WrongCluster', {
    message: `${address} belongs to cluster ${theirs}, this client to cluster ${ours}; give endpoints of one cluster`,
    details: { ours, theirs },
  });
}

/** A client's hello, which now says that a token will follow. A short one also travels ahead in it. */
export function helloWithToken(bytes: Uint8Array, token: string): Uint8Array {
  const hello = decodeHello(bytes);
  const [level = 0, client = 0] = hello.capabilities;
  const ahead = token.length <= TOKEN_IN_HELLO_BYTES_MAX && { token: utf8Encode(token) };
  return encodeHello({ ...hello, capabilities: [level, client | ClientCapability.hasToken], ...ahead });
}
