import type { Message } from '../message/message.js';
import type { Traced, TraceKind } from './trace-kind.js';

/** `newRaft …`. INFO. */
export interface NodeStarted extends Traced<typeof TraceKind.NodeStarted> {
  /** Voters of both halves, ascending. */
  readonly peers: readonly number[];
  readonly term: number;
  /** The node that this node voted for in `term`; 0: none. */
  readonly vote: number;
  readonly commit: number;
  readonly applied: number;
  /** First index whose entry is available. */
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
}

/** A message was added to `Ready`. */
export interface MessageSent extends Traced<typeof TraceKind.MessageSent> {
  readonly message: Message;
}

/** A well-formed message was stepped. Traced before any effect. */
export interface MessageReceived extends Traced<typeof TraceKind.MessageReceived> {
  readonly message: Message;
}

/** The node stopped ticking. */
export interface Quiesced extends Traced<typeof TraceKind.Quiesced> {}

/** The node ticks again. */
export interface Woken extends Traced<typeof TraceKind.Woken> {}

/** Events about the node as a whole, and its messages. */
export type NodeEvent = NodeStarted | MessageSent | MessageReceived | Quiesced | Woken;
