import { type FlotillaError, isFlotillaError, removedFromCluster, toFlotillaError } from '@flotilla/errors/internal';
import type { Handshake, RemoteIdentity } from '@flotilla/transport';
import {
  decodeHello,
  decodeRefusal,
  encodeHello,
  encodeRefusal,
  hasCapability,
  type Hello,
  HELLO_BYTES_MAX,
  levelCapabilities,
  understoodLevel,
  WIRE_VERSIONS,
} from '@flotilla/wire/internal';
import {
  isUnknownPeer,
  lacksRole,
  startedElsewhere,
  validateAnonymous,
  validateCertificate,
  validateClient,
  validateClientRole,
  validateLevel,
  validateMember,
  validatePin,
  withdrawalOf,
} from './hello-validation.js';
import type { PeerLinksOptions } from './peer-links-options.js';

/** The tag and the length of a greeting in a hello. */
const GREETING_HEADER_BYTES = 3;

export interface PeerHellosOptions extends PeerLinksOptions {
  /** The highest host epoch seen of a node, and its address then; undefined if host epochs are not compared. */
  readonly latestStart: (
    node: number,
  ) => { readonly hostEpoch: number; readonly address: string | undefined } | undefined;
  /** The error for all hellos after the links were closed; undefined before. */
  readonly closed: () => FlotillaError | undefined;
}

/** Creates this node's hellos and validates those of its peers. Refusals are reported as events. */
export class PeerHellos {
  readonly #options: PeerHellosOptions;

  constructor(options: PeerHellosOptions) {
    this.#options = options;
  }

  /** The handshake of a dial. @param validate Throws to refuse the other side's hello */
  dialling(validate: (hello: Hello, remote: RemoteIdentity) => void): Handshake {
    return this.#handshake(() => this.#ownHello(), validate);
  }

  /** The handshake of a dial that probes a node of any cluster, or asks to join. */
  probing(validate: (hello: Hello, remote: RemoteIdentity) => void): Handshake {
    return this.#handshake(() => ({ ...this.#ownHello(), clusterId: undefined }), validate);
  }

  #handshake(
    own: (remote: RemoteIdentity | undefined) => Hello,
    validate: (hello: Hello, remote: RemoteIdentity) => void,
  ): Handshake {
    return {
      hello: (remote) => encodeHello(own(remote)),
      verify: (bytes, remote) => {
        const closed = this.#options.closed();
        if (closed !== undefined) throw closed;
        const hello = decodeHello(bytes);
        // Not reported, or anybody could fill the log.
        validateAnonymous(hello, remote);
        this.validateKey(remote, hello);
        this.#reportingRefusal(hello.nodeId, remote.address, () => validateCertificate(hello, remote));
        validate(hello, remote);
      },
      refusal: (error) => encodeRefusal(error),
      refused: (bytes) => decodeRefusal(bytes),
    };
  }

  /**
   * The handshake of a listener. It accepts clients, nodes that want to join, members, and unknown peers that may be
   * members.
   */
  accepting(): Handshake {
    const own = (remote: RemoteIdentity | undefined): Hello => {
      const { clusterId, foundingId } = this.#options.identity();
      const hello = { ...this.#ownHello(), clusterId: clusterId ?? foundingId };
      return remote !== undefined && (remote.anonymous === true || lacksRole(remote)) ? forStrangers(hello) : hello;
    };
    const handshake = this.#handshake(own, (hello, remote) => {
      if (hello.role === 'client') validateClient(hello, remote, this.#options.identity());
      else if (this.isUnknownPeer(hello)) this.#options.checkStranger?.(hello);
      else if (hello.clusterId !== undefined) this.validate(hello, remote);
    });
    return {
      ...handshake,
      hello: (remote, theirs) => this.#withGreeting(handshake.hello(remote), remote, theirs),
      verify: (theirs, remote) => {
        handshake.verify(theirs, remote);
        if (decodeHello(theirs).role !== 'client') return;
        if (!saysItHasToken(theirs)) this.#reportingRefusal(0, remote.address, () => validateClientRole(remote));
        this.#options.checkClient?.(remote, theirs);
      },
      isAnonymous: saysItHasToken,
    };
  }

  /** A greeting that does not fit is left out. The client then asks for the map. */
  #withGreeting(own: Uint8Array, remote: RemoteIdentity | undefined, theirs: Uint8Array | undefined): Uint8Array {
    if (remote === undefined || theirs === undefined || !hasCapability(theirs, 'asksForGreeting')) return own;
    const greeting = this.#options.greeting?.(remote, theirs);
    const fits = greeting !== undefined && own.length + GREETING_HEADER_BYTES + greeting.length <= HELLO_BYTES_MAX;
    return fits ? encodeHello({ ...decodeHello(own), greeting }) : own;
  }

  /**
   * Validates the hello of a member; see `validateMember`.
   * @param expected The node that was dialled; undefined: any
   */
  validate(hello: Hello, remote: RemoteIdentity, expected?: number): void {
    const { identity, directory, latestStart } = this.#options;
    this.validateKey(remote, hello);
    this.#reportingRefusal(hello.nodeId, remote.address, () => {
      validateMember(hello, remote, identity(), directory, expected);
      this.#options.checkMember?.(hello);
      const latest = latestStart(hello.nodeId);
      if (latest !== undefined && hello.hostEpoch < latest.hostEpoch)
        throw startedElsewhere(hello.nodeId, latest.address);
    });
  }

  /**
   * Validates a connected node's key and level again, after the cluster changed.
   * @throws Unauthorized, IncompatibleVersion
   */
  revalidate(hello: Hello, remote: RemoteIdentity): void {
    const { directory, identity } = this.#options;
    const node = hello.nodeId;
    const known = directory(node);
    // The link to a removed node is closed gracefully, so that the news of its removal still reaches it.
    if (known?.state === 'decommissioned') return;
    this.validateKey(remote, hello);
    if (known === undefined) return;
    this.#reportingRefusal(node, remote.address, () => {
      validatePin(known, remote);
      validateLevel(understoodLevel(hello), node, identity().clusterLevel);
    });
  }

  /**
   * Refuses a certificate that was taken away. A removed node is told of its removal instead, so that it stops.
   *
   * @throws Unauthorized, UnknownIncarnation
   */
  validateKey({ tls, address }: RemoteIdentity, hello?: Hello): void {
    const { isRevoked = () => false, directory, identity } = this.#options;
    const isRemoved = (node: number): boolean => directory(node)?.state === 'decommissioned';
    const refusal = tls && withdrawalOf(tls, isRevoked, isRemoved);
    if (refusal === undefined) return;
    const node = hello?.nodeId ?? 0;
    this.#reportingRefusal(node, address, () => {
      throw isRemoved(node) && hello?.clusterId === identity().clusterId ? removedFromCluster(node) : refusal;
    });
  }

  /** Whether an unknown node claims to be a member, so that its metadata should be pulled. */
  isUnknownPeer(hello: Hello): boolean {
    const { fetchTopology, identity, directory } = this.#options;
    return fetchTopology !== undefined && isUnknownPeer(hello, identity(), directory);
  }

  #ownHello(): Hello {
    const { clusterId, nodeId, incarnation, clusterEpoch, hostEpoch, addresses, levelMax, folders, starts } =
      this.#options.identity();
    return {
      role: 'peer',
      versions: WIRE_VERSIONS,
      clusterId,
      nodeId,
      incarnation,
      clusterEpoch,
      hostEpoch,
      addresses,
      capabilities: levelCapabilities(levelMax),
      ...(folders && { folders }),
      ...(starts && { starts }),
    };
  }

  /** Runs a validation. A refusal is reported as an event, and rethrown. */
  #reportingRefusal(peer: number, address: string, validate: () => void): void {
    try {
      validate();
    } catch (error) {
      // A seed may spell the own address in another way.
      const isItself = isFlotillaError(error, 'UnexpectedResponse') && peer === this.#options.identity().nodeId;
      if (!isItself && !isFlotillaError(error, 'NotReady')) {
        this.#options.onEvent?.({ name: 'peer.refused', peer, address, error: toFlotillaError(error).message });
      }
      throw error;
    }
  }
}

/** Only what a client needs to begin: no addresses, and nothing that a member is recognised by. */
function forStrangers({ role, versions, clusterId, nodeId, capabilities }: Hello): Hello {
  const hidden = { incarnation: undefined, clusterEpoch: 0, hostEpoch: 0, addresses: [] };
  return { role, versions, clusterId, nodeId, capabilities, ...hidden };
}

function saysItHasToken(hello: Uint8Array): boolean {
  try {
    return hasCapability(hello, 'hasToken');
  } catch {
    // `verify` refuses it, and says why.
    return false;
  }
}
