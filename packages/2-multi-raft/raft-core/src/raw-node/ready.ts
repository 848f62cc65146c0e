import type { Entry } from '../log/entry.js';
import type { Snapshot } from '../log/snapshot.js';
import type { HardState } from '../log/storage.js';
import type { Message } from '../message/message.js';

/** Roles of a node. The numbers are in trace events and must not change. */
export const Role = { Follower: 0, Candidate: 1, Leader: 2, PreCandidate: 3 } as const;
export type Role = (typeof Role)[keyof typeof Role];

/** State that need not survive a crash. */
export interface SoftState {
  /** 0: unknown. */
  readonly leader: number;
  readonly role: Role;
}

/** A read that may be served once `index` is applied here (thesis, section 6.4). */
export interface ReadState {
  readonly index: number;
  /** The number passed to `readIndex`. */
  readonly context: number;
}

/** Work for the disk in asynchronous mode. Must become durable in the order of the Readys. */
export interface AppendWork {
  /** Entries to append. If the first index is not beyond the last one, they replace the suffix. */
  readonly entries: readonly Entry[];
  readonly hardState: HardState | undefined;
  readonly snapshot: Snapshot | undefined;
  /** Messages to deliver once this work and all earlier work is durable: step those to this node, send the others. */
  readonly responses: readonly Message[];
}

/** Work for the state machine in asynchronous mode. */
export interface ApplyWork {
  readonly entries: readonly Entry[];
  /** Messages to step into this node once the entries are applied. */
  readonly responses: readonly Message[];
}

/** All work that has come up since the last Ready, as in etcd/raft. */
export interface Ready {
  /** Set if the leader or the role changed. */
  readonly softState: SoftState | undefined;
  /**
   * Synchronous mode: make it durable before sending `messages`. Asynchronous mode: for information; `append` contains
   * it.
   */
  readonly hardState: HardState | undefined;
  readonly readStates: readonly ReadState[];
  /** Synchronous mode: make them durable before sending `messages`. */
  readonly entries: readonly Entry[];
  /** Synchronous mode: make it durable and restore it before anything else. `undefined`: none. */
  readonly snapshot: Snapshot | undefined;
  /** Entries to apply, in order. */
  readonly committedEntries: readonly Entry[];
  /**
   * Messages to send. Synchronous mode: after the write. Asynchronous mode: at once, except that Vote should wait until
   * `append` is durable. A candidate that is elected and then forgets its campaign in a crash could otherwise lead the
   * same term again, with other entries.
   */
  readonly messages: readonly Message[];
  /** Whether the write of hard state and entries must be synced. */
  readonly mustSync: boolean;
  /** Asynchronous mode only. */
  readonly append: AppendWork | undefined;
  /** Asynchronous mode only. */
  readonly apply: ApplyWork | undefined;
}
