import type { LinkState, TimedAction } from './run-plan.js';

/** Roles of Raft, in words. */
export type Role = 'follower' | 'candidate' | 'leader' | 'pre-candidate';

/** The purpose of a log entry. */
export type EntryKind = 'write' | 'leader' | 'members' | 'session' | 'split';

/** An entry of a log, as the page shows it. */
export interface LoggedEntry {
  readonly index: number;
  readonly term: number;
  readonly kind: EntryKind;
  /** Such as `a = 1`. */
  readonly text: string;
}

/** Kinds of message that the page shows, in the words of the Raft paper where it has them. */
export type MessageKind =
  | 'append'
  | 'append-reply'
  | 'vote'
  | 'vote-reply'
  | 'pre-vote'
  | 'pre-vote-reply'
  | 'heartbeat'
  | 'heartbeat-reply'
  /** A heartbeat that a read waits for. */
  | 'read-check'
  | 'read-check-reply'
  | 'snapshot'
  | 'hand-over'
  | 'other';

/** A message between two replicas of a group. */
export interface SentMessage {
  readonly id: number;
  readonly from: string;
  readonly to: string;
  readonly group: number;
  readonly kind: MessageKind;
  readonly term: number;
  /**
   * In an append: the previous entry. In its reply: the last matching entry. In a vote request: the candidate's last
   * entry.
   */
  readonly index: number;
  readonly logTerm: number;
  readonly commit: number;
  readonly refused: boolean;
  readonly entries: readonly LoggedEntry[];
}

/** The state of one replica, without its log. */
export interface ReplicaFacts {
  readonly role: Role;
  readonly term: number;
  /** The node that it voted for in `term`; empty if it has not voted. */
  readonly vote: string;
  /** Highest index that it knows to be committed. */
  readonly commit: number;
}

/** Whether a node's process runs. */
export type ProcessState = 'up' | 'down' | 'paused';

/** The request of a client. */
export interface ClientCall {
  readonly id: number;
  readonly operation: 'put' | 'get' | 'delete';
  readonly key: string;
  /** Only for a put. */
  readonly value: string;
}

/** The outcome of a client's call. `unknown`: no answer came, and it may still take effect. */
export type CallOutcome =
  | { readonly kind: 'answered'; readonly value: string | null }
  | { readonly kind: 'refused' | 'unknown'; readonly reason: string };

/** What a sentence of a scenario is about. The page highlights it, and keeps it on the screen. */
export interface Focus {
  readonly panel: 'servers' | 'logs' | 'calls' | 'map';
  readonly nodes: readonly string[];
  /** The logs and the time line show the first of them. */
  readonly groups: readonly number[];
  /** The entry in the logs of `nodes`, by its text or its index. */
  readonly entry?: string | number;
}

/** Something that happened in a run. Together they tell all that the page shows. */
export type RunEvent = { readonly atMs: number } & (
  | { readonly kind: 'process'; readonly node: string; readonly nodeId: number; readonly state: ProcessState }
  | { readonly kind: 'replica'; readonly node: string; readonly group: number; readonly facts: Partial<ReplicaFacts> }
  /** The log has these entries from `from`, and nothing after them. Nothing below `first` is kept. */
  | {
      readonly kind: 'log';
      readonly node: string;
      readonly group: number;
      readonly first: number;
      readonly from: number;
      readonly entries: readonly LoggedEntry[];
    }
  /** A node was taken out of the cluster. */
  | { readonly kind: 'left'; readonly node: string }
  | { readonly kind: 'closed'; readonly node: string; readonly group: number }
  | {
      readonly kind: 'members';
      readonly group: number;
      readonly voters: readonly string[];
      readonly learners: readonly string[];
    }
  /** The group of each vShard. */
  | { readonly kind: 'routing'; readonly groups: readonly number[] }
  | { readonly kind: 'link'; readonly a: string; readonly b: string; readonly state: LinkState }
  | { readonly kind: 'sent'; readonly message: SentMessage }
  | { readonly kind: 'received' | 'lost'; readonly message: number }
  | { readonly kind: 'called'; readonly call: ClientCall }
  | { readonly kind: 'returned'; readonly call: number; readonly outcome: CallOutcome }
  | { readonly kind: 'done'; readonly action: TimedAction }
  /** A step of a scenario begins. */
  | { readonly kind: 'step'; readonly says: string; readonly more: string; readonly focus: Focus }
);

/** An event of one kind. */
export type RunEventOf<K extends RunEvent['kind']> = Extract<RunEvent, { readonly kind: K }>;
