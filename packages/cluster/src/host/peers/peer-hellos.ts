import { type FlotillaError, isFlotillaError, toFlotillaError } from '@flotilla/errors';
import type { Handshake, RemoteIdentity } from '@flotilla/transport';
import {
  decodeHello,
  decodeRefusal,
  encodeHello,
  encodeRefusal,
  type Hello,
  levelCapabilities,
  WIRE_VERSIONS,
} from '@flotilla/wire';
import {
  isStranger,
  type LocalIdentity,
  type NodeDirectory,
  startedElsewhere,
  validateCertificate,
  validateClient,
  validateLevel,
  validateMember,
  validatePin,
} from './hello-validation.js';
import type { PeerEvent } from './peer-network.js';

export interface PeerHellosOptions {
  /** Asked for each hello. */
  readonly identity: () => LocalIdentity;
  readonly directory: NodeDirectory;
  /** Whether an unknown node may connect, so that its metadata can be pulled. */
  readonly asksStrangers: boolean;
  /** The latest start of a node that was connected here, and where; undefined where starts may be numbered again. */
  readonly latestStart: (
    node: number,
  ) => { readonly hostEpoch: number; readonly address: string | undefined } | undefined;
  /** Why all hellos are refused; undefined while they are judged. */
  readonly closed: () => FlotillaError | undefined;
  readonly checkMember?: ((hello: Hello) => void) | undefined;
  readonly onEvent?: ((event: PeerEvent) => void) | undefined;
}

/** Creates this node's hellos and validates those of its peers. Refusals are reported as events. */
export class PeerHellos {
  readonly #options: PeerHellosOptions;

  constructor(options: PeerHellosOptions) {
    this.#options = options;
  }

  /** For a dial. @param judge Throws what the other side's hello is refused with */
  dialling(judge: (hello: Hello, remote: RemoteIdentity) => void): Handshake {
    return this.#handshake(() => this.#own(), judge);
  }

  /** For a dial that asks a node of any cluster what it is, or to be let in. */
  probing(judge: (hello: Hello, remote: RemoteIdentity) => void): Handshake {
    return this.#handshake(() => ({ ...this.#own(), clusterId: undefined }), judge);
  }

  #handshake(own: () => Hello, judge: (hello: Hello, remote: RemoteIdentity) => void): Handshake {
    return {
      hello: () => encodeHello(own()),
      verify: (bytes, remote) => {
        const closed = this.#options.closed();
        if (closed !== undefined) throw closed;
        const hello = decodeHello(bytes);
        this.#told(hello.nodeId, remote.address, () => validateCertificate(hello, remote));
        judge(hello, remote);
      },
      refusal: (error) => encodeRefusal(error),
      refused: (bytes) => decodeRefusal(bytes),
    };
  }

  /** For a listener: lets in clients, nodes that want to join, members, and strangers who may be members. */
  accepting(): Handshake {
    const own = (): Hello => {
      const { clusterId, foundingId } = this.#options.identity();
      return { ...this.#own(), clusterId: clusterId ?? foundingId };
    };
    return this.#handshake(own, (hello, remote) => {
      if (hello.role === 'client') validateClient(hello, remote, this.#options.identity());
      else if (hello.clusterId === undefined || this.isStranger(hello)) return;
      else this.judge(hello, remote);
    });
  }

  /** Judges the hello of a member; see `validateMember`. @param expected The node that was dialled; undefined: any */
  judge(hello: Hello, remote: RemoteIdentity, expected?: number): void {
    const { identity, directory, latestStart } = this.#options;
    this.#told(hello.nodeId, remote.address, () => {
      validateMember(hello, remote, identity(), directory, expected);
      this.#options.checkMember?.(hello);
      const latest = latestStart(hello.nodeId);
      if (latest !== undefined && hello.hostEpoch < latest.hostEpoch)
        throw startedElsewhere(hello.nodeId, latest.address);
    });
  }

  /**
   * Judges a connected node again, after the cluster changed: whether the key that it showed is on record for it, and
   * whether it understands the cluster's level.
   * @throws Unauthorized, IncompatibleVersion
   */
  judgeAgain(node: number, understood: number, remote: RemoteIdentity): void {
    const { directory, identity } = this.#options;
    const known = directory(node);
    if (known === undefined) return;
    this.#told(node, remote.address, () => {
      validatePin(known, remote);
      validateLevel(understood, node, identity());
    });
  }

  /** Whether an unknown node claims to be a member, so that its metadata should be pulled. */
  isStranger(hello: Hello): boolean {
    const { asksStrangers, identity, directory } = this.#options;
    return asksStrangers && isStranger(hello, identity(), directory);
  }

  #own(): Hello {
    const { clusterId, nodeId, incarnation, clusterEpoch, hostEpoch, addresses, levelMax, folders } =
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
      ...(folders === undefined ? {} : { folders }),
    };
  }

  /** Tells of a refusal and passes it on. */
  #told(peer: number, address: string, judge: () => void): void {
    try {
      judge();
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
