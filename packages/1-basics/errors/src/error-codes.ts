import type { ErrorDetails } from './error-details.js';

export type { ErrorDetails };

/** `definite`: the command was not applied and never will be. `unknown`: it may have been applied. */
export type Outcome = 'definite' | 'unknown';

/** The code of every error that Flotilla throws. `ERROR_CODES` says what each one means for the command. */
export type ErrorCode = keyof ErrorDetails;

/** The type of one detail on the wire; `?` marks an optional one. */
export type DetailKind = 'number' | 'string' | 'number?' | 'string?';

type KindOf<T> = T extends number ? 'number' : T extends string ? 'string' : never;

/** The kinds of a code's details. The compiler checks them against {@link ErrorDetails}. */
export type DetailKinds<C extends ErrorCode> =
  ErrorDetails[C] extends Record<string, never>
    ? Readonly<Record<string, never>>
    : {
        readonly [K in keyof ErrorDetails[C]]-?: undefined extends ErrorDetails[C][K]
          ? `${KindOf<NonNullable<ErrorDetails[C][K]>>}?`
          : KindOf<ErrorDetails[C][K]>;
      };

/** The default outcome and the details of a code, for creating and encoding its errors. */
export interface ErrorShape<C extends ErrorCode = ErrorCode> {
  /** The default outcome of an error with this code. */
  readonly outcome: Outcome;
  readonly details: DetailKinds<C>;
}

/**
 * All error codes. To add one, extend `ErrorDetails`, this table and error-meanings.ts, and run `npm run reference`.
 * Codes are on the wire: never rename or reuse one.
 */
export const ERROR_SHAPES: { readonly [C in ErrorCode]: ErrorShape<C> } = {
  NotLeader: { outcome: 'definite', details: { group: 'number', leader: 'number?', address: 'string?' } },
  WrongOwner: { outcome: 'definite', details: { vshard: 'number', hint: 'number?' } },
  VShardNotMapped: { outcome: 'definite', details: { vshard: 'number' } },
  GroupNotFound: { outcome: 'definite', details: { group: 'number' } },
  GroupStopped: { outcome: 'unknown', details: { group: 'number', reason: 'string' } },
  ProposalDropped: { outcome: 'definite', details: { group: 'number', reason: 'string' } },
  ProposalOutcomeUnknown: { outcome: 'unknown', details: { group: 'number', index: 'number?' } },
  ConfChangeInProgress: { outcome: 'definite', details: { group: 'number' } },
  ConfChangeInvalid: { outcome: 'definite', details: { group: 'number', reason: 'string' } },
  UnsafeMembershipChange: {
    outcome: 'definite',
    details: { node: 'number', group: 'number', voters: 'number', required: 'number', heldBackBy: 'number?' },
  },
  QuorumLost: { outcome: 'unknown', details: { group: 'number', reachable: 'number', voters: 'number' } },
  Overloaded: { outcome: 'definite', details: { resource: 'string', limit: 'number', retryAfterMs: 'number?' } },
  SessionExpired: { outcome: 'unknown', details: { session: 'string' } },
  LeaseExpired: { outcome: 'definite', details: { lease: 'number' } },
  KeyspaceDropped: { outcome: 'definite', details: { keyspace: 'number' } },
  PermissionDenied: { outcome: 'definite', details: { action: 'string', grant: 'string?' } },
  StorageFailed: { outcome: 'unknown', details: { operation: 'string', path: 'string?' } },
  StorageCorrupt: { outcome: 'definite', details: { path: 'string', offset: 'number', reason: 'string' } },
  StorageLocked: { outcome: 'definite', details: { path: 'string' } },
  StorageFull: { outcome: 'definite', details: { path: 'string?' } },
  QuotaExceeded: {
    outcome: 'definite',
    details: { quota: 'string', used: 'number', limit: 'number', node: 'number?' },
  },
  IncompatibleVersion: { outcome: 'definite', details: { ours: 'string', theirs: 'string' } },
  WrongCluster: { outcome: 'definite', details: { ours: 'string', theirs: 'string' } },
  UnknownIncarnation: { outcome: 'definite', details: { node: 'number', state: 'string?' } },
  NodeIdCollision: { outcome: 'definite', details: { node: 'number' } },
  Unauthorized: { outcome: 'definite', details: { reason: 'string', awaits: 'string?', revoked: 'string?' } },
  StaleEpoch: { outcome: 'definite', details: { current: 'number', received: 'number' } },
  JoinNoSeeds: { outcome: 'definite', details: {} },
  JoinExhausted: { outcome: 'definite', details: { attempts: 'number' } },
  JoinRejected: { outcome: 'definite', details: { by: 'string', reason: 'string' } },
  UnexpectedResponse: { outcome: 'unknown', details: { from: 'string' } },
  NotReady: { outcome: 'definite', details: { reason: 'string' } },
  InvalidConfig: { outcome: 'definite', details: { key: 'string', reason: 'string', nearest: 'string?' } },
  InvalidArgument: { outcome: 'definite', details: { argument: 'string', reason: 'string' } },
  LimitExceeded: { outcome: 'definite', details: { limit: 'string', maximum: 'number', actual: 'number' } },
  MalformedFrame: { outcome: 'definite', details: { reason: 'string' } },
  Unreachable: { outcome: 'definite', details: { address: 'string' } },
  ConnectionClosed: { outcome: 'unknown', details: { address: 'string' } },
  AddressInUse: { outcome: 'definite', details: { address: 'string' } },
  Timeout: { outcome: 'unknown', details: { operation: 'string', ms: 'number' } },
  Aborted: { outcome: 'unknown', details: {} },
  Shutdown: { outcome: 'unknown', details: {} },
  Compacted: { outcome: 'definite', details: { revision: 'number', compactRevision: 'number' } },
  FutureRevision: { outcome: 'definite', details: { revision: 'number', currentRevision: 'number' } },
  TxnSpansVShards: { outcome: 'definite', details: { first: 'number', second: 'number' } },
  Conflict: { outcome: 'definite', details: { key: 'string', attempts: 'number' } },
  InvalidValue: { outcome: 'definite', details: { key: 'string', path: 'string', reason: 'string' } },
  CursorInvalid: { outcome: 'definite', details: { reason: 'string' } },
  Internal: { outcome: 'unknown', details: { reason: 'string' } },
};

/** Whether `text` is an error code of this version. */
export function isErrorCode(text: string): text is ErrorCode {
  return Object.hasOwn(ERROR_SHAPES, text);
}
