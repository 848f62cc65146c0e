import type { FlotillaError } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';
import type { Connection, RemoteIdentity, Transport } from '@flotilla/transport';
import type { Hello } from '@flotilla/wire';
import type { LocalIdentity, NodeDirectory } from './hello-validation.js';
import type { PeerEvent } from './peer-network.js';
import type { RequestSender, SendRequest } from './peer-requests.js';

/** Options for `PeerLinks`. */
export interface PeerLinksOptions {
  readonly runtime: Runtime;
  readonly transports: readonly Transport[];
  readonly directory: NodeDirectory;
  /** Called for each hello. */
  readonly identity: () => LocalIdentity;
  /** Answers a request of another node; a rejection travels as an error. */
  readonly serve: (from: RequestSender, body: Uint8Array, signal: AbortSignal) => Promise<Uint8Array>;
  /** A frame that is not a Raft batch: heartbeats and pushes. A throw breaks the link. */
  readonly control: (node: number, frame: Uint8Array) => void;
  /**
   * Fetches the topology from an unknown node that claims to be a member. The node is then validated again. Without
   * this callback, such nodes are refused.
   */
  readonly fetchTopology?: ((request: SendRequest, hello: Hello) => Promise<void>) | undefined;
  /** A client connection, not yet attached. */
  readonly client: (connection: Connection) => void;
  /** Throws to refuse the hello of a client. */
  readonly checkClient?: (remote: RemoteIdentity, hello: Uint8Array) => void;
  /** The greeting for the hello to a client that asks for one. */
  readonly greeting?: (remote: RemoteIdentity, hello: Uint8Array) => Uint8Array | undefined;
  /** Another node's hello carries this cluster epoch. */
  readonly epochSeen?: (epoch: number) => void;
  /** A link to the node has become usable. Called before the loop is notified. */
  readonly connected?: (node: number, hostEpoch: number) => void;
  /** The connection was replaced by another one to the same process, without a gap. */
  readonly reconnected?: (node: number) => void;
  /** The last usable connection to the node is gone. `dropped`: the node is no longer a member. */
  readonly broken?: (node: number, why: BreakKind) => void;
  /** No process listens at the node's addresses. */
  readonly unreachable?: (node: number) => void;
  /** Frames of any kind arrived from the node. */
  readonly heard?: (node: number) => void;
  /** A member refused this node because it is no longer in the cluster. */
  readonly evicted?: (error: FlotillaError) => void;
  /** A further check of a member's hello. It throws to refuse the member. */
  readonly checkMember?: (hello: Hello) => void;
  /** The same for a node that claims to be a member, and is not known as one. */
  readonly checkStranger?: (hello: Hello) => void;
  /** Whether the key with this pin, or this SPIFFE id, is refused in every role. */
  readonly isRevoked?: (pin: string) => boolean;
  readonly onEvent?: (event: PeerEvent) => void;
}

/** Why a link broke: its connection ended, or the node is no longer a member. */
export type BreakKind = 'reset' | 'dropped';
