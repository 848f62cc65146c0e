import type { ConnectionFlow, FramePriority, IncomingStream, OutgoingStream } from '@flotilla/transport';

/**
 * The connections to other nodes, as the loop uses them. Best effort: frames of one connection and priority arrive in
 * order or not at all.
 *
 * Each peer has at most one usable connection. `PeerLinks` chooses it, and redials.
 */
export interface PeerNetwork {
  /** Called once, before anything is delivered. */
  attach(events: PeerEvents): void;
  /**
   * Queues one frame. Drops it and returns false if there is no connection or its queue is full; the loop then reports
   * the peer unreachable to its groups. The bytes are not changed later.
   */
  send(node: number, frame: Uint8Array, priority?: FramePriority): boolean;
  /** Like `send`, but the frame leaves during the call if the link has room. Optional. */
  sendNow?(node: number, frame: Uint8Array, priority?: FramePriority): boolean;
  /** The measurements of the node's connection; undefined without one. */
  flowOf(node: number): ConnectionFlow | undefined;
  /** Whether the replica of a group may take messages and snapshots from a node. Optional. */
  mayHear?(node: number, group: number): boolean;
  /** The leader of a group that this node does not hold counts it as a member. Optional. */
  leaderCalls?(group: number): void;
  /** Opens a byte stream for a snapshot. Rejects with Unreachable, ConnectionClosed or Aborted. */
  openSnapshotStream(node: number, header: Uint8Array, signal: AbortSignal): Promise<OutgoingStream>;
  /** The disk failed: break all connections at once, so that leadership moves. */
  breakAll(error: Error): void;
}

/** The network's callbacks. They come in order of arrival, and never during a call from the loop. */
export interface PeerEvents {
  /** Raft frames of one turn. The bytes may be kept; they are not reused. */
  frames(node: number, frames: readonly Uint8Array[]): void;
  /** A link to the node has become usable. */
  connected(node: number): void;
  /** The node's link has room again. */
  drained(node: number): void;
  /** The last usable connection broke: the node is reported unreachable to every group with that peer. */
  broken(node: number): void;
  /** A snapshot stream that the node opened. The receiver answers or aborts it. */
  snapshotStream(node: number, stream: IncomingStream): void;
}

/** The highest cluster epoch that this node has seen. Every batch carries its sender's. */
export interface EpochMark {
  /** The highest epoch seen by this node. */
  current(): number;
  /** An epoch that arrived with a batch of another node; lower ones are ignored. */
  observe(epoch: number): void;
}

/** The epoch of nodes without a group 0. */
export const NO_EPOCH: EpochMark = { current: () => 0, observe: () => undefined };

export type PeerEvent =
  /** A connection to another node is open. */
  | { readonly name: 'peer.connected'; readonly peer: number; readonly address: string }
  /** The connection to another node broke. */
  | { readonly name: 'peer.broken'; readonly peer: number; readonly reason: string }
  /** A hello was refused, by either side. `peer` is 0 if the node at the address is not known. */
  | { readonly name: 'peer.refused'; readonly peer: number; readonly address: string; readonly error: string }
  /** A request to another node failed. `group` is the group that it was about. */
  | { readonly name: 'rpc.failed'; readonly group: number; readonly peer: number; readonly error: string };
