import type { FlotillaError } from '@flotilla/errors';
import type { KeyRange } from './key-range.js';
import type { GroupRead } from './merged-read.js';
import type { WatchEvent } from './watch-event.js';

/**
 * How fresh a read must be. `linearizable`: the group's leader answers, and includes all acknowledged writes.
 * `follower`: the same guarantee, from any replica. `stale`: the replica answers from its local state.
 */
export type Consistency = 'linearizable' | 'follower' | 'stale';

/** Proposes a session envelope (wire's `encodeSessionEnvelope`) to a group. Answered by `answer`. */
export interface ProposeMessage {
  readonly kind: 'propose';
  readonly id: number;
  readonly group: number;
  /** Wraps a command, or opens or ends a session. */
  readonly envelope: Uint8Array;
}

/** Reads from a group: an encoded command whose operation is a range. Answered by `answer`. */
export interface ReadMessage {
  readonly kind: 'read';
  readonly id: number;
  readonly group: number;
  readonly consistency: Consistency;
  readonly command: Uint8Array;
  /** For a merged read, whose `group` is 0. */
  readonly groups?: readonly GroupRead[] | undefined;
}

/** Cancels the request `id`. It may stay unanswered, and a proposal may still be applied. */
export interface CancelMessage {
  readonly kind: 'cancel';
  readonly id: number;
}

/** The keys and events to watch. */
export interface WatchSpec {
  readonly keyspace: number;
  readonly range: KeyRange;
  /** The first revision to watch, which may be in the future; 0: only future events. */
  readonly startRevision: number;
  /** Events include the previous pair. */
  readonly prevKv: boolean;
  /** Leaves out puts. */
  readonly noPut: boolean;
  /** Leaves out deletes. */
  readonly noDelete: boolean;
  /** Leaves out the keys of machines. It is not sent: whoever has checked the token drops those events. */
  readonly hidesMachines?: boolean;
  /** See `Command.splits`. */
  readonly splits?: number;
}

/** Where a merged watch begins in one group. */
export interface GroupStart {
  readonly group: number;
  readonly splits: number;
  readonly startRevision: number;
}

/** Begins a watch. Answered by `watchStarted`, or by `watchEnded`. */
export interface WatchMessage extends WatchSpec {
  readonly kind: 'watch';
  readonly id: number;
  readonly group: number;
  /** Sends `watchProgress` at intervals while there are no events. */
  readonly progress: boolean;
  /**
   * For a merged watch of keyspace 0, in place of `group`, `splits` and `startRevision`. Each group starts and ends by
   * itself, and its messages name it. Without `progress`, a group reports only revisions that are new.
   */
  readonly groups?: readonly GroupStart[] | undefined;
  /** For one group of a merged watch: that group. It is not sent. */
  readonly part?: number | undefined;
}

/** Adds groups to a merged watch, unless that has ended. */
export interface WatchMoreMessage {
  readonly kind: 'watchMore';
  readonly id: number;
  readonly groups: readonly GroupStart[];
}

/** A message about a watch, or about one group of a merged watch. */
interface OfWatch {
  readonly id: number;
  readonly group?: number;
}

/** Cancels a watch. Events in flight may still arrive, but no `watchEnded`. */
export interface UnwatchMessage extends OfWatch {
  readonly kind: 'unwatch';
}

/**
 * Asks for one `watchProgress`, which comes as soon as the watch has all events up to the replica's present revision.
 */
export interface ProgressMessage extends OfWatch {
  readonly kind: 'progress';
}

/** A message from client to server. */
export type ClientMessage =
  | ProposeMessage
  | ReadMessage
  | CancelMessage
  | WatchMessage
  | WatchMoreMessage
  | UnwatchMessage
  | ProgressMessage;

/**
 * The answer to `propose` and `read`: the byte 0 and the input of `decodeAnswer` (empty if a session was opened or
 * ended), or the byte 1 and an encoded error. `answerOf` unpacks it.
 */
export interface AnswerMessage {
  readonly kind: 'answer';
  readonly id: number;
  readonly body: Uint8Array;
}

/** A watch began: its first event has at least revision `nextRevision`. */
export interface WatchStartedMessage extends OfWatch {
  readonly kind: 'watchStarted';
  readonly nextRevision: number;
}

/** Events of a watch, in order. */
export interface WatchEventsMessage extends OfWatch {
  readonly kind: 'watchEvents';
  /** All events up to and including this revision have now been sent. An interrupted watch resumes at `through` + 1. */
  readonly through: number;
  /** The last events belong to the incomplete revision `through` + 1. Buffer them until it is complete. */
  readonly partial: boolean;
  readonly events: readonly WatchEvent[];
}

/** All events up to and including `through` were sent. */
export interface WatchProgressMessage extends OfWatch {
  readonly kind: 'watchProgress';
  readonly through: number;
}

/** A watch has ended. Compacted names the earliest possible start; other errors say where or when to retry. */
export interface WatchEndedMessage extends OfWatch {
  readonly kind: 'watchEnded';
  readonly error: FlotillaError;
}

/** A message from server to client. */
export type ServerMessage =
  | AnswerMessage
  | WatchStartedMessage
  | WatchEventsMessage
  | WatchProgressMessage
  | WatchEndedMessage;
