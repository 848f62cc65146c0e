import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import type { Handshake } from '@flotilla/transport';
import {
  decodeHello,
  decodeRefusal,
  encodeHello,
  encodeRefusal,
  isLaterIncarnation,
  levelCapabilities,
  WIRE_VERSIONS,
} from '@flotilla/wire';

/** The cluster that a client belongs to; undefined until a node tells it. */
export interface Belonging {
  clusterId: string | undefined;
}

/**
 * The handshake of a client: it has no node id, and belongs to the cluster of the first node that it meets. Where that
 * was recovered without some of its members, the client follows to what it is now, and never back.
 */
export function clientHandshake(client: Belonging): Handshake {
  return {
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
        // Level 2: this client follows splits.
        capabilities: levelCapabilities(2),
      }),
    verify: (bytes, remote) => {
      enterCluster(client, decodeHello(bytes).clusterId, remote.address);
    },
    refusal: encodeRefusal,
    refused: (bytes, remote) => {
      const error = decodeRefusal(bytes);
      // The node speaks of itself as "ours".
      return isFlotillaError(error, 'WrongCluster') ? wrongCluster(remote.address, error.details.ours, client) : error;
    },
  };
}

/**
 * Takes in the cluster that a node belongs to: the first one that is heard of, or a later incarnation of the same.
 *
 * @throws {FlotillaError} WrongCluster
 */
export function enterCluster(client: Belonging, theirs: string | undefined, from: string): void {
  const { clusterId } = client;
  if (theirs === undefined || theirs === clusterId) return;
  if (clusterId !== undefined && !isLaterIncarnation(theirs, clusterId)) throw wrongCluster(from, theirs, client);
  client.clusterId = theirs;
}

function wrongCluster(address: string, theirs: string, { clusterId }: Belonging): FlotillaError<'WrongCluster'> {
  const ours = clusterId ?? '';
  return new FlotillaError('WrongCluster', {
    message: `${address} belongs to cluster ${theirs}, this client to cluster ${ours}; give endpoints of one cluster`,
    details: { ours, theirs },
  });
}
