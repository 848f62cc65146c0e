// The store runs no code of users. It passes calls and queries to a handler, which `@flotilla/machine` provides.
import type { FlotillaError } from '@flotilla/errors';
import { invalidArgument } from '@flotilla/errors/internal';
import type { ClusterNode } from '@flotilla/cluster';
import type { Runtime } from '@flotilla/runtime';
import type { CallOperation, QueryOperation } from '../protocol/operation.js';
import type { KvStore } from '../store/kv-store.js';

/** A call in the log. */
export interface LoggedCall {
  readonly keyspace: number;
  readonly call: CallOperation;
  readonly index: number;
}

/** Runs the calls and queries of a typed state machine on the stores of one node. */
export interface CallHandler {
  /** Called once, when the endpoint starts. Returns a function that stops the handler. */
  start(node: ClusterNode, runtime: Runtime): () => void;
  /** Called on the leader. Returns the body for the log, or throws a FlotillaError that refuses the call. */
  prepare(call: CallOperation): Uint8Array;
  /**
   * Runs a call on each replica, and returns its result. The caller commits the writes. A FlotillaError undoes them and
   * is the answer; IncompatibleVersion and all other errors stop the group on this node.
   */
  apply(store: KvStore, logged: LoggedCall): Uint8Array;
  /** Answers a query, without writing. */
  query(store: KvStore, query: QueryOperation): Uint8Array;
}

/** The handler of a node's `KvGroups` and of each `KvStateMachine` in them. Both are public classes, and this is not. */
export const CALL_HANDLERS: WeakMap<object, CallHandler> = new WeakMap();

export function noMachine(): FlotillaError<'InvalidArgument'> {
  const reason = 'this server runs no state machine; start all members with replicate({ machine })';
  return invalidArgument('operation', reason, { message: `${reason}; nothing was done` });
}
