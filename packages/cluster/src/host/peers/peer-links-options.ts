import type { FlotillaError } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';
import type { Connection, Transport } from '@flotilla/transport';
import type { Hello } from '@flotilla/wire';
import type { LocalIdentity, NodeDirectory } from './hello-validation.js';
import type { PeerEvent } from './peer-network.js';
import type { RequestSender } from './peer-requests.js';

/** Options for `PeerLinks`. */
export interface PeerLinksOptions {
  readonly runtime: Runtime;
  readonly transports: readonly Transport[];
  readonly directory: NodeDirectory;
  /** Asked for each hello. */
  readonly identity: () => LocalIdentity;
  /** Answers a request of another node; a rejection travels as an error. */
  readonly serve: (from: RequestSender, body: Uint8Array, signal: AbortSignal) => Promise<Uint8Array>;
  /** A frame that is not a Raft batch: heartbeats and pushes. */
  readonly control: (node: number, frame: Uint8Array) => void;
  /**
   * Fetches the topology from an unknown node that claims to be a member. The node is then validated again. Without
   * this callback, such nodes are refused.
   */
  readonly stranger?: (request: (body: Uint8Array, signal: AbortSignal) => Promise<Uint8Array>) => Promise<void>;
  /** A client connection, not yet attached. */
  readonly client: (connection: Connection) => void;
  /** Another node's hello carries this cluster epoch. */
  readonly epochSeen: (epoch: number) => void;
  /** A link to the node has become usable. Called before the loop is notified. */
  readonly connected?: (node: number, hostEpoch: number) => void;
  /**
   * The connection to the node was exchanged for another one to the same life of it, without one being missing here.
   */
  readonly reconnected?: (node: number) => void;
  /** The last usable connection to the node is gone. `dropped`: the node is no longer a member. */
  readonly broken?: (node: number, why: BreakKind) => void;
  /** A dial of the node found nobody at its address. */
  readonly unreachable?: (node: number) => void;
  /** Frames of the node arrived, of whatever kind. */
  readonly heard?: (node: number) => void;
  /** A member refused this node as one that the cluster does not know any more. */
  readonly disowned?: (error: FlotillaError) => void;
  /** A further check of a member's hello. It throws to refuse the member. */
  readonly checkMember?: (hello: Hello) => void;
  readonly onEvent?: (event: PeerEvent) => void;
  readonly timing?: Partial<LinkTiming>;
}

/** Why a link broke: its connection ended, or the node is no longer a member. */
export type BreakKind = 'reset' | 'dropped';

/** When links are dialled (ms). */
export interface LinkTiming {
  readonly redialFirstMs: number;
  readonly redialMaxMs: number;
  /**
   * The node with the higher id leaves the lower one this long to dial first; after a break, a fifth of
   * `redialFirstMs`.
   */
  readonly higherIdWaitsMs: number;
  readonly dialTimeoutMs: number;
}

/** Defaults of LinkTiming. */
export const DEFAULT_LINK_TIMING: LinkTiming = {
  redialFirstMs: 50,
  redialMaxMs: 1_000,
  higherIdWaitsMs: 200,
  dialTimeoutMs: 5_000,
};
