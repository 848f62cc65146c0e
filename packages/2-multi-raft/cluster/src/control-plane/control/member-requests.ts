import {
  blob,
  convert,
  flag,
  list,
  merge,
  nothing,
  oneOf,
  struct,
  trailing,
  union,
  varint,
} from '@flotilla/bytes/internal';
import { RequestId, type RequestKind } from '../../host/peers/peer-requests.js';
import { IDS, PINS } from '../metadata/cluster-change.js';
import type { MetadataProposed } from '../metadata/metadata-result.js';
import { METADATA_STATE, type MetadataState } from '../metadata/metadata-state.js';
import type { LeaderRequest } from './through-leader.js';

/** A command for group 0, sent to its leader. */
export const METADATA_PROPOSE: LeaderRequest<Uint8Array, MetadataProposed> = {
  id: RequestId.MetadataPropose,
  name: 'propose to group 0',
  forward: { id: RequestId.ForwardMetadataPropose, name: 'forward to group 0' },
  question: blob(),
  answer: struct({ index: varint, term: varint, result: blob() }),
};

/** Requests a peer's metadata. It is committed state of group 0, so it is final. */
export const METADATA_PULL: RequestKind<undefined, MetadataState> = {
  id: RequestId.MetadataPull,
  name: 'what is known of the cluster',
  question: nothing,
  answer: METADATA_STATE,
};

/** A group and the term in which the sender leads it. */
export interface LeaderAnnouncement {
  readonly group: number;
  readonly term: number;
}

/** Tells a peer which groups the sender leads. The peer keeps this as a hint only. */
export const LEADER_ANNOUNCEMENT: RequestKind<readonly LeaderAnnouncement[], undefined> = {
  id: RequestId.LeaderAnnouncement,
  name: 'announcement of leaders',
  question: list(struct({ group: varint, term: varint })),
  answer: nothing,
};

/** One change of a group's members. The leader of group 0 sends it to the group's leader. */
export interface MembershipCommand {
  readonly group: number;
  readonly incarnation: number;
  readonly change: 'add-learner' | 'remove';
  readonly node: number;
}

/** A group's members after a change was applied. */
export interface MembershipAnswer {
  readonly confIndex: number;
  readonly voters: readonly number[];
  readonly learners: readonly number[];
}

/** Changes a group's members through its own leader; answered once applied there. */
export const CHANGE_MEMBERSHIP: RequestKind<MembershipCommand, MembershipAnswer> = {
  id: RequestId.ChangeMembership,
  name: 'change of members',
  fenced: true,
  question: struct({
    group: varint,
    incarnation: varint,
    change: oneOf('change of members', ['add-learner', 'remove']),
    node: varint,
  }),
  answer: struct({ confIndex: varint, voters: IDS, learners: IDS }),
};

/** An empty replica that a node must open before the group's leader adds it. */
export interface OpenReplica {
  readonly group: number;
  readonly incarnation: number;
  readonly voters: readonly number[];
  readonly learners: readonly number[];
  /** The index of the sender's metadata. Older metadata cannot drop the replica. */
  readonly metadataIndex: number;
}

/** Opens a replica on the node; answered once the catalog has it. */
export const OPEN_REPLICA: RequestKind<OpenReplica, undefined> = {
  id: RequestId.OpenReplica,
  name: 'open a replica',
  fenced: true,
  question: struct({ group: varint, incarnation: varint, voters: IDS, learners: IDS, metadataIndex: varint }),
  answer: nothing,
};

export interface TransferCommand {
  readonly group: number;
  readonly to: number;
  /** It only serves the balance, so a leader refuses it if it would lose long work. */
  readonly isOptional?: boolean | undefined;
}

/** Asks a group's leader to transfer its leadership; answered once another node leads. */
export const TRANSFER: RequestKind<TransferCommand, undefined> = {
  id: RequestId.Transfer,
  name: 'transfer of leadership',
  question: struct<TransferCommand>({ group: varint, to: varint, isOptional: trailing(flag) }),
  answer: nothing,
};

/** Asks a node to catch up with a group. It answers once it has applied what was committed when it was asked. */
export const CATCH_UP: RequestKind<number, undefined> = {
  id: RequestId.CatchUp,
  name: 'catch up with a group',
  question: varint,
  answer: nothing,
};

/** A change of the cluster's nodes, for group 0's leader to decide. */
export type MemberCommand =
  | { readonly kind: 'add'; readonly node: number }
  | { readonly kind: 'remove'; readonly node: number }
  | { readonly kind: 'replace'; readonly node: number; readonly replacement: number }
  /** Cancels the removal of a node that is still draining. */
  | { readonly kind: 'keep'; readonly node: number }
  /** Keeps a node from leading. */
  | { readonly kind: 'cordon'; readonly node: number }
  | { readonly kind: 'uncordon'; readonly node: number }
  /** A cordon that ends by itself, and keeps the node from being replaced until then. */
  | { readonly kind: 'timed-cordon'; readonly node: number; readonly durationMs: number }
  | {
      readonly kind: 'pin';
      readonly node: number;
      readonly add: readonly string[];
      readonly remove: readonly string[];
    };

/** The result of a member command: the reserved id, and its index in group 0. */
export interface MemberDecision {
  readonly node: number;
  readonly index: number;
}

const NODE_AND_REPLACEMENT = struct({ node: varint, replacement: varint });
/** Every command has the field `replacement`; only `replace` uses it. */
const NODE = convert(
  NODE_AND_REPLACEMENT,
  ({ node }) => ({ node }),
  ({ node }) => ({ node, replacement: 0 }),
);

/** Adds, removes or replaces a node, or changes its pins. Answered once group 0 has decided, before replicas move. */
export const MEMBER_COMMAND: LeaderRequest<MemberCommand, MemberDecision> = {
  id: RequestId.MemberCommand,
  name: 'change of the nodes',
  forward: { id: RequestId.ForwardMemberCommand, name: 'forward a change of the nodes' },
  question: union('command for members', {
    add: [0, NODE],
    remove: [1, NODE],
    replace: [2, NODE_AND_REPLACEMENT],
    pin: [3, merge(NODE, struct({ add: PINS, remove: PINS }))],
    keep: [4, NODE],
    cordon: [5, NODE],
    uncordon: [6, NODE],
    'timed-cordon': [7, merge(NODE, struct({ durationMs: varint }))],
  }),
  answer: struct({ node: varint, index: varint }),
};
