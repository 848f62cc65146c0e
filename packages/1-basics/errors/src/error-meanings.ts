import { type DetailKinds, ERROR_SHAPES, type ErrorCode, isErrorCode, type Outcome } from './error-codes.js';

/** The description of an error code. */
export interface ErrorCodeInfo<C extends ErrorCode = ErrorCode> {
  /** The default outcome of an error with this code. */
  readonly outcome: Outcome;
  readonly details: DetailKinds<C>;
  /** One line for docs and listings. */
  readonly meaning: string;
}

/** Separate from the shapes, so that bundlers can drop the texts from pages that never show them. */
const MEANINGS: Readonly<Record<ErrorCode, string>> = {
  NotLeader: 'This node is not the leader of the group; the leader is named if it is known.',
  WrongOwner: 'The vShard belongs to a different group.',
  VShardNotMapped: 'The routing table maps the vShard to no group.',
  GroupNotFound: 'This node holds no replica of the group.',
  GroupStopped: 'The group was stopped on this node, by a failure or by removal.',
  ProposalDropped: 'The proposal did not enter the log, or another entry replaced it there.',
  ProposalOutcomeUnknown: 'Leadership was lost while the proposal was in flight; it may or may not be applied.',
  ConfChangeInProgress: 'An earlier configuration change of the group has not been applied yet.',
  ConfChangeInvalid: 'The configuration change does not fit the current configuration of the group.',
  UnsafeMembershipChange: 'The change would leave a group without its quorum or below its replication factor.',
  QuorumLost: 'Too few voters of the group are reachable to form a quorum.',
  Overloaded: 'A bounded queue is full; the request was not accepted.',
  SessionExpired: 'The client session has expired, so exactly-once can no longer be guaranteed.',
  LeaseExpired: 'The lease has ended, or never existed.',
  KeyspaceDropped: 'The named keyspace was dropped.',
  PermissionDenied: 'The token or certificate is valid, but does not allow this.',
  StorageFailed: 'A disk operation failed; the node stops.',
  StorageCorrupt: 'Stored bytes differ from what was written.',
  StorageLocked: 'Another process is using the data folder.',
  StorageFull: 'The disk is full.',
  QuotaExceeded: 'The memory quota is used up; writes that add data are refused.',
  IncompatibleVersion: 'The two sides, or this build and a file, have no version in common.',
  WrongCluster: 'The other side belongs to another cluster.',
  UnknownIncarnation: 'The node id is known, but with a different disk.',
  NodeIdCollision: 'The node id belongs, or once belonged, to another node.',
  Unauthorized: 'The other side could not prove that it is allowed to do this.',
  StaleEpoch: 'The command came from a former leader of group 0.',
  JoinNoSeeds: 'The node has no seed to join.',
  JoinExhausted: 'All attempts to join failed; the cause is the last error.',
  JoinRejected: 'The cluster refused the node.',
  UnexpectedResponse: 'The other side sent an unexpected answer.',
  NotReady: 'The node is still starting, or knows no leader of group 0; try again.',
  InvalidConfig: 'A configuration value is invalid.',
  InvalidArgument: 'An argument is invalid.',
  LimitExceeded: 'A size limit is exceeded.',
  MalformedFrame: 'The received bytes violate the protocol.',
  Unreachable: 'No answer from the address.',
  ConnectionClosed: 'The connection closed before the answer arrived.',
  AddressInUse: 'Another process is listening on the address.',
  Timeout: 'The answer did not arrive in time.',
  Aborted: 'The caller aborted the call.',
  Shutdown: 'The node or client was stopped.',
  Compacted: 'The revision has been compacted.',
  FutureRevision: 'The revision does not exist yet.',
  TxnSpansVShards: 'The keys of the transaction are in different vShards.',
  Conflict: 'Others wrote the keys during every attempt of an update or an atomic read.',
  InvalidValue: 'A value is not JSON, or does not match its schema.',
  CursorInvalid: 'The cursor is damaged, or belongs to a different range.',
  Internal: 'A bug, or an error code from a newer version.',
};

/** All error codes, in the order of docs/reference/errors.md. */
export const ERROR_CODES: { readonly [C in ErrorCode]: ErrorCodeInfo<C> } = /* @__PURE__ */ withMeanings();

function withMeanings(): typeof ERROR_CODES {
  const codes = Object.keys(ERROR_SHAPES).filter(isErrorCode);
  const entries = codes.map((code) => {
    const [outcome, details] = ERROR_SHAPES[code];
    return [code, { meaning: MEANINGS[code], outcome, details }];
  });
  return Object.fromEntries(entries) as typeof ERROR_CODES;
}
