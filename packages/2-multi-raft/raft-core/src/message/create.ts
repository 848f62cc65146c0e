import type { Entry } from '../log/entry.js';
import type { Snapshot } from '../log/snapshot.js';
import { MessageType, type Message } from './message.js';

/** Shared by all messages without entries. */
export const NO_ENTRIES: readonly Entry[] = Object.freeze([]);
/** Shared by all results without messages. */
export const NO_MESSAGES: readonly Message[] = Object.freeze([]);

/**
 * Creates a message of any type. Omitted fields are 0, false, empty or undefined. For decoders, tests and tools; always
 * gives the same hidden class.
 */
export function createMessage(
  fields: Partial<Message> & { readonly type: MessageType; readonly to: number; readonly from: number },
): Message {
  return {
    type: fields.type,
    to: fields.to,
    from: fields.from,
    term: fields.term ?? 0,
    logTerm: fields.logTerm ?? 0,
    index: fields.index ?? 0,
    entries: fields.entries ?? NO_ENTRIES,
    commit: fields.commit ?? 0,
    vote: fields.vote ?? 0,
    snapshot: fields.snapshot,
    reject: fields.reject ?? false,
    rejectHint: fields.rejectHint ?? 0,
    context: fields.context ?? 0,
    responses: fields.responses ?? NO_MESSAGES,
  };
}

/**
 * Creates a message with scalar fields only: votes, acknowledgements, heartbeats. List the fields of all literals in
 * the order of `Message`, which keeps one hidden class.
 */
export function scalarMessage(
  type: MessageType,
  to: number,
  from: number,
  term: number,
  logTerm: number,
  index: number,
  commit: number,
  context: number,
): Message {
  return {
    type,
    to,
    from,
    term,
    logTerm,
    index,
    entries: NO_ENTRIES,
    commit,
    vote: 0,
    snapshot: undefined,
    reject: false,
    rejectHint: 0,
    context,
    responses: NO_MESSAGES,
  };
}

/** Creates a rejection of a vote, or of an append with a hint where the logs may match. */
export function rejection(
  type: MessageType,
  to: number,
  from: number,
  term: number,
  index: number,
  hint: number,
  hintTerm: number,
): Message {
  return {
    type,
    to,
    from,
    term,
    logTerm: hintTerm,
    index,
    entries: NO_ENTRIES,
    commit: 0,
    vote: 0,
    snapshot: undefined,
    reject: true,
    rejectHint: hint,
    context: 0,
    responses: NO_MESSAGES,
  };
}

/** Creates an append after the entry (`index`, `logTerm`). */
export function appendMessage(
  to: number,
  from: number,
  term: number,
  logTerm: number,
  index: number,
  entries: readonly Entry[],
  commit: number,
): Message {
  return {
    type: MessageType.App,
    to,
    from,
    term,
    logTerm,
    index,
    entries,
    commit,
    vote: 0,
    snapshot: undefined,
    reject: false,
    rejectHint: 0,
    context: 0,
    responses: NO_MESSAGES,
  };
}

/** Creates a snapshot message for a follower whose next entry has been compacted. */
export function snapshotMessage(to: number, from: number, term: number, snapshot: Snapshot): Message {
  return createMessage({ type: MessageType.Snap, to, from, term, snapshot });
}

/** Whether only this node itself may send a message of this type. */
export function isLocalType(type: MessageType): boolean {
  switch (type) {
    case MessageType.Hup:
    case MessageType.Beat:
    case MessageType.Unreachable:
    case MessageType.SnapStatus:
    case MessageType.CheckQuorum:
    case MessageType.StorageAppend:
    case MessageType.StorageAppendResp:
    case MessageType.StorageApply:
    case MessageType.StorageApplyResp:
      return true;
    default:
      return false;
  }
}

/** Whether a message of this type is a response, which only members may send. */
export function isResponseType(type: MessageType): boolean {
  switch (type) {
    case MessageType.AppResp:
    case MessageType.VoteResp:
    case MessageType.HeartbeatResp:
    case MessageType.Unreachable:
    case MessageType.ReadIndexResp:
    case MessageType.PreVoteResp:
    case MessageType.StorageAppendResp:
    case MessageType.StorageApplyResp:
      return true;
    default:
      return false;
  }
}

/**
 * Whether a node may receive a message of this type that names itself as sender. That holds for its own durable
 * promises, and for its requests that were forwarded until it became leader itself.
 */
export function mayComeFromSelf(type: MessageType): boolean {
  switch (type) {
    case MessageType.AppResp:
    case MessageType.VoteResp:
    case MessageType.PreVoteResp:
    case MessageType.Prop:
    case MessageType.ReadIndex:
    case MessageType.TransferLeader:
    case MessageType.ForgetLeader:
      return true;
    default:
      return false;
  }
}
