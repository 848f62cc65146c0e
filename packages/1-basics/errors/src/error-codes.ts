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

/**
 * The default outcome and the details of each code. To add one, extend `ErrorDetails`, this table and
 * error-meanings.ts, and run `npm run reference`. Codes are on the wire: never rename or reuse one.
 */
export const ERROR_SHAPES: { readonly [C in ErrorCode]: readonly [Outcome, DetailKinds<C>] } = {
  NotLeader: ['definite', { group: 'number', leader: 'number?', address: 'string?' }],
  WrongOwner: ['definite', { vshard: 'number', hint: 'number?' }],
  VShardNotMapped: ['definite', { vshard: 'number' }],
  GroupNotFound: ['definite', { group: 'number' }],
  GroupStopped: ['unknown', { group: 'number', reason: 'string' }],
  ProposalDropped: ['definite', { group: 'number', reason: 'string' }],
  ProposalOutcomeUnknown: ['unknown', { group: 'number', index: 'number?' }],
  ConfChangeInProgress: ['definite', { group: 'number' }],
  ConfChangeInvalid: ['definite', { group: 'number', reason: 'string' }],
  UnsafeMembershipChange: [
    'definite',
    { node: 'number', group: 'number', voters: 'number', required: 'number', heldBackBy: 'number?' },
  ],
  QuorumLost: ['unknown', { group: 'number', reachable: 'number', voters: 'number' }],
  Overloaded: ['definite', { resource: 'string', limit: 'number', retryAfterMs: 'number?' }],
  SessionExpired: ['unknown', { session: 'string' }],
  LeaseExpired: ['definite', { lease: 'number' }],
  KeyspaceDropped: ['definite', { keyspace: 'number' }],
  PermissionDenied: ['definite', { action: 'string', grant: 'string?' }],
  StorageFailed: ['unknown', { operation: 'string', path: 'string?' }],
  StorageCorrupt: ['definite', { path: 'string', offset: 'number', reason: 'string' }],
  StorageLocked: ['definite', { path: 'string' }],
  StorageFull: ['definite', { path: 'string?' }],
  QuotaExceeded: ['definite', { quota: 'string', used: 'number', limit: 'number', node: 'number?' }],
  IncompatibleVersion: ['definite', { ours: 'string', theirs: 'string' }],
  WrongCluster: ['definite', { ours: 'string', theirs: 'string' }],
  UnknownIncarnation: ['definite', { node: 'number', state: 'string?' }],
  NodeIdCollision: ['definite', { node: 'number' }],
  Unauthorized: ['definite', { reason: 'string', awaits: 'string?', revoked: 'string?' }],
  StaleEpoch: ['definite', { current: 'number', received: 'number' }],
  JoinNoSeeds: ['definite', {}],
  JoinExhausted: ['definite', { attempts: 'number' }],
  JoinRejected: ['definite', { by: 'string', reason: 'string' }],
  UnexpectedResponse: ['unknown', { from: 'string' }],
  NotReady: ['definite', { reason: 'string' }],
  InvalidConfig: ['definite', { key: 'string', reason: 'string', nearest: 'string?' }],
  InvalidArgument: ['definite', { argument: 'string', reason: 'string' }],
  LimitExceeded: ['definite', { limit: 'string', maximum: 'number', actual: 'number' }],
  MalformedFrame: ['definite', { reason: 'string' }],
  Unreachable: ['definite', { address: 'string' }],
  ConnectionClosed: ['unknown', { address: 'string' }],
  AddressInUse: ['definite', { address: 'string' }],
  Timeout: ['unknown', { operation: 'string', ms: 'number' }],
  Aborted: ['unknown', {}],
  Shutdown: ['unknown', {}],
  Compacted: ['definite', { revision: 'number', compactRevision: 'number' }],
  FutureRevision: ['definite', { revision: 'number', currentRevision: 'number' }],
  TxnSpansVShards: ['definite', { first: 'number', second: 'number' }],
  Conflict: ['definite', { key: 'string', attempts: 'number' }],
  InvalidValue: ['definite', { key: 'string', path: 'string', reason: 'string' }],
  CursorInvalid: ['definite', { reason: 'string' }],
  Internal: ['unknown', { reason: 'string' }],
};

/** Whether `text` is an error code of this version. */
export function isErrorCode(text: string): text is ErrorCode {
  return Object.hasOwn(ERROR_SHAPES, text);
}
