import { toHex } from '@flotilla/bytes/internal';
import {
  certificateRevoked,
  type FlotillaError,
  incompatibleVersion,
  notReady,
  removedFromCluster,
  unauthorized,
  unexpectedResponse,
} from '@flotilla/errors/internal';
import type { NodeInfo } from '@flotilla/routing';
import {
  certificateClaims,
  certificateRole,
  NODE_CERTIFICATE_NAME,
  type RemoteIdentity,
  type TlsIdentity,
} from '@flotilla/transport/internal';
import { type Hello, isLaterIncarnation, SERVING_LEVEL, understoodLevel } from '@flotilla/wire/internal';
import { nodeIdCollision, unknownIncarnation, wrongCluster } from '../errors.js';

/** The identity in this node's hello. */
export interface LocalIdentity {
  /** Undefined until the node belongs to a cluster. */
  readonly clusterId: string | undefined;
  /**
   * The id of a cluster that this node is about to found. Nodes that dial it see the id, so that no two found a cluster
   * at the same time.
   */
  readonly foundingId?: string | undefined;
  /**
   * Why clients are refused: a restored node may never serve, and its node id may be in use in another restored
   * cluster.
   */
  readonly unavailable?: string | undefined;
  /** 0 until the node has one. */
  readonly nodeId: number;
  readonly incarnation: string;
  readonly clusterEpoch: number;
  readonly hostEpoch: number;
  readonly addresses: readonly string[];
  /** The highest cluster level that this node takes part in. */
  readonly levelMax: number;
  /** The level that the cluster is at, as far as this node knows: every member must understand it. */
  readonly clusterLevel: number;
  /** See `Hello.folders`. */
  readonly folders?: ReadonlyMap<number, string> | undefined;
  /** See `Hello.starts`. */
  readonly starts?: ReadonlyMap<number, number> | undefined;
}

/** A node, and the SPIFFE ids on record for it, if any. */
type KnownNode = NodeInfo & { readonly spiffeIds?: readonly string[] | undefined };

/** The nodes of the cluster, as far as this one knows. */
export type NodeDirectory = (id: number) => KnownNode | undefined;

/**
 * Validates a member's hello: cluster, id, incarnation, pinned key, and for a dial the expected node.
 *
 * @throws NotReady if either side cannot tell yet (retry), WrongCluster, UnknownIncarnation, NodeIdCollision,
 * Unauthorized, UnexpectedResponse
 */
export function validateMember(
  hello: Hello,
  remote: RemoteIdentity,
  local: LocalIdentity,
  directory: NodeDirectory,
  expected?: number,
): void {
  const { clusterId, nodeId, incarnation } = hello;
  if (local.clusterId === undefined) throw notReady('this node does not belong to a cluster yet');
  if (clusterId === undefined) throw notReady(`the node at ${remote.address} does not belong to a cluster yet`);
  sameCluster(clusterId, local.clusterId, remote.address);
  if (nodeId === local.nodeId) throw ownId(nodeId, remote.address, incarnation === local.incarnation);
  const known = directory(nodeId);
  if (known === undefined) throw notReady(`node ${nodeId} at ${remote.address} is not known here yet`);
  if (known.state === 'decommissioned') throw removedFromCluster(nodeId);
  if (known.incarnation !== incarnation) throw otherDisk(nodeId, known.incarnation, incarnation);
  if (expected !== undefined && expected !== nodeId) {
    throw unexpectedResponse(remote.address, `${remote.address} answers as node ${nodeId}, not as node ${expected}`);
  }
  validatePin(known, remote);
  validateLevel(understoodLevel(hello), nodeId, local.clusterLevel);
}

/**
 * Checks that a node presents a node's certificate, and not that of another node. It applies to every hello, and passes
 * without TLS.
 *
 * @throws Unauthorized
 */
export function validateCertificate(hello: Hello, remote: RemoteIdentity): void {
  if (hello.role !== 'peer' || remote.tls === undefined) return;
  const claims = certificateClaims(remote.tls.names);
  if (claims.kind === 'unnamed') {
    throw unauthorized(
      `${remote.address} speaks as a node, and its certificate names no role. If it is a member, renew its ` +
        `certificate with the same key and the DNS name ${NODE_CERTIFICATE_NAME}`,
    );
  }
  if (claims.kind === 'other') {
    throw unauthorized(
      `${remote.address} speaks as a node, and its certificate is not a node's: it names ${remote.tls.spiffeId ?? remote.tls.names.join(', ')}`,
    );
  }
  if (claims.nodeIds.length === 0 || hello.nodeId === 0) return;
  if (!claims.nodeIds.includes(hello.nodeId)) throw otherNode(remote.address, hello.nodeId, claims.nodeIds);
}

/** The refusal of a certificate whose key or SPIFFE id is revoked, or which is bound only to removed nodes. */
export function withdrawalOf(
  { spkiSha256, spiffeId, names }: TlsIdentity,
  isRevoked: (pin: string) => boolean,
  isRemoved: (node: number) => boolean,
): FlotillaError | undefined {
  if (spiffeId !== undefined && isRevoked(spiffeId))
    return certificateRevoked(spiffeId, `the id ${spiffeId} was revoked`);
  const pin = toHex(spkiSha256);
  if (isRevoked(pin)) {
    const cause = 'by an operator or with the removal of its member';
    return certificateRevoked(pin, `the certificate with the key ${pin} was revoked, ${cause}. Issue a new one`);
  }
  const claims = certificateClaims(names);
  if (claims.kind !== 'node' || claims.nodeIds.length === 0 || !claims.nodeIds.every(isRemoved)) return undefined;
  return certificateRevoked(
    pin,
    `the certificate is bound to node ${claims.nodeIds.join(', ')}, which was taken out of the cluster. Issue a new one`,
  );
}

/** Whether a certificate has passed TLS and gives no rights. Its holder needs a token, as a visitor does. */
export function lacksRole({ tls }: RemoteIdentity): boolean {
  return tls !== undefined && certificateRole(tls.names) === undefined;
}

/** Checks that the certificate of a client without a token names a role. @throws Unauthorized */
export function validateClientRole(remote: RemoteIdentity): void {
  if (!lacksRole(remote)) return;
  throw unauthorized(
    'the certificate of this client names no role, so it has no rights. Issue one with: flotilla cert client --role ROLE',
  );
}

/** Checks that a dialler without a certificate is a client, whatever else its hello says. @throws Unauthorized */
export function validateAnonymous(hello: Hello, remote: RemoteIdentity): void {
  if (remote.anonymous !== true || hello.role === 'client') return;
  throw unauthorized(`${remote.address} speaks as a node, and has no certificate`);
}

/**
 * Checks that a node supports the cluster's level.
 *
 * @param node 0 for a node that joins
 * @throws IncompatibleVersion
 */
export function validateLevel(understood: number, node: number, clusterLevel: number): void {
  if (understood < clusterLevel) throw belowLevel(node, clusterLevel, understood);
}

/** The refusal of a node whose release, or whose `maxClusterLevel`, is below what the cluster uses. */
export function belowLevel(
  node: number,
  clusterLevel: number,
  understood: number,
): FlotillaError<'IncompatibleVersion'> {
  const who = node === 0 ? 'the node that asks to join' : `node ${node}`;
  const problem =
    understood < SERVING_LEVEL
      ? `${who} runs a release before 0.11, or has a maxClusterLevel below ${SERVING_LEVEL}. A rolling upgrade works only ` +
        'from 0.11: stop all members, and start them with this release'
      : `the cluster is at level ${clusterLevel}, and ${who} takes part up to level ${understood}. ` +
        'Run it with the release of the other nodes, and without a lower maxClusterLevel';
  return incompatibleVersion(`cluster level ${clusterLevel}`, `cluster level ${understood}`, problem);
}

/**
 * Checks that a joining node's certificate allows the id that it requests.
 * @param id 0: any
 * @throws Unauthorized
 */
export function validateRequestedId(id: number, remote: RemoteIdentity): void {
  const claims = certificateClaims(remote.tls?.names ?? []);
  if (claims.kind !== 'node' || claims.nodeIds.length === 0 || claims.nodeIds.includes(id)) return;
  throw otherNode(remote.address, id, claims.nodeIds);
}

/** Checks that a connection presents a key that is pinned for its node, or else a SPIFFE id. @throws Unauthorized */
export function validatePin(known: KnownNode, remote: RemoteIdentity): void {
  // A browser verifies the dialled host itself, and does not expose the key.
  if (remote.tlsUnseen === true) return;
  const { spkiPins, spiffeIds } = known;
  const { tls } = remote;
  const hasId = tls?.spiffeId !== undefined;
  if (!hasId && spiffeIds !== undefined && spkiPins.length === 0)
    throw unauthorized(`node ${known.id} is known by a SPIFFE id, and the node that checks it lacks spiffeMembers`);
  const pins = hasId ? (spiffeIds ?? []) : spkiPins;
  const shown = tls && (tls.spiffeId ?? toHex(tls.spkiSha256));
  if (pins.length === 0 || (shown !== undefined && pins.includes(shown))) return;
  const what = shown === undefined ? 'no certificate' : `the ${hasId ? 'id' : 'key'} ${shown}`;
  const act = shown === undefined ? '' : `. If it was exchanged on purpose: members pin ${known.id} --add ${shown}`;
  throw unauthorized(`node ${known.id} at ${remote.address} shows ${what}, which is not on record for it${act}`);
}

/** Whether an unknown node claims to be a member. It may have joined while this node was away, or it may be lying. */
export function isUnknownPeer(hello: Hello, local: LocalIdentity, directory: NodeDirectory): boolean {
  const { clusterId, nodeId, incarnation } = hello;
  if (clusterId === undefined || clusterId !== local.clusterId || incarnation === undefined) return false;
  return nodeId > 0 && nodeId !== local.nodeId && directory(nodeId) === undefined;
}

/**
 * Checks a client's hello. It may name no cluster, this one, or this one before a recovery.
 *
 * @throws WrongCluster, NotReady
 */
export function validateClient(hello: Hello, remote: RemoteIdentity, local: LocalIdentity): void {
  if (local.unavailable !== undefined) throw notReady(local.unavailable);
  if (hello.clusterId === undefined || local.clusterId === undefined) return;
  if (isLaterIncarnation(local.clusterId, hello.clusterId)) return;
  sameCluster(hello.clusterId, local.clusterId, remote.address);
}

function sameCluster(theirs: string, ours: string, address: string): void {
  if (theirs === ours) return;
  throw wrongCluster({ ours, theirs }, wrongClusterMessage(theirs, ours, address));
}

function wrongClusterMessage(theirs: string, ours: string, address: string): string {
  if (isLaterIncarnation(ours, theirs)) return recoveredWithout(`the node at ${address}`, theirs, ours);
  if (isLaterIncarnation(theirs, ours)) return recoveredWithout('this node', ours, theirs);
  return `${address} speaks for cluster ${theirs}, and this node belongs to ${ours}. Two clusters share an address: check the seeds`;
}

function recoveredWithout(node: string, former: string, present: string): string {
  return (
    `${node} belongs to cluster ${former}, which was recovered without it and is now ${present}. ` +
    'If that was a mistake, stop the recovered server, and start the former members again. Otherwise move the ' +
    'data folder of that node aside, and start it again to join as a new node'
  );
}

/**
 * The reason to stop, if a refusal by either side shows that the cluster was recovered without this node.
 *
 * @param clusterId This node's cluster
 */
export function excludedByRecovery(
  { details, cause }: FlotillaError<'WrongCluster'>,
  clusterId: string | undefined,
): FlotillaError<'WrongCluster'> | undefined {
  if (clusterId === undefined) return undefined;
  const present = [details.ours, details.theirs].find((other) => isLaterIncarnation(other, clusterId));
  if (present === undefined) return undefined;
  const message = recoveredWithout('this node', clusterId, present);
  return wrongCluster({ ours: clusterId, theirs: present }, message, { cause });
}

function otherNode(address: string, claimed: number, named: readonly number[]): FlotillaError {
  const speaks = claimed === 0 ? 'asks for any id' : `speaks as node ${claimed}`;
  return unauthorized(
    `${address} ${speaks}, and its certificate is that of node ${named.join(', ')}. Give it the nodeId and the certificate of one node`,
  );
}

/** The refusal of a node whose disk differs from the one that the cluster has recorded. */
function otherDisk(node: number, known: string, shown: string | undefined): FlotillaError {
  return unknownIncarnation(
    node,
    `node ${node} was known by the disk ${known} and now shows ${shown ?? 'none'}: its disk was wiped or exchanged, and it must not vote ` +
      `as the node that it was. Start it as a new node, then run: members replace ${node} NEW`,
  );
}

/** The refusal of a process whose node was started again meanwhile, from a copy of its data folder. */
export function startedElsewhere(node: number, where: string | undefined): FlotillaError {
  const suffix = where === undefined ? '' : `, reached at ${where}`;
  return unknownIncarnation(
    node,
    `node ${node} runs twice, or from an old copy of its data folder: another process was started later as this node${suffix}. ` +
      'Two processes must not vote as one node. Keep the original folder, and start only that. If it is lost, start this server with an empty folder',
  );
}

function ownId(node: number, address: string, itself: boolean): FlotillaError {
  if (itself) {
    return unexpectedResponse(address, `${address} leads back to this node itself`);
  }
  return nodeIdCollision(node, `the node at ${address} calls itself node ${node}, which is this node's id`);
}
