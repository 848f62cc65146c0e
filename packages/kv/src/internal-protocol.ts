// For the other packages of Flotilla only. These names may change in any release.
export { checkShape } from './protocol/admin-fields.js';
export {
  type AnyOperation,
  type OperationName,
  operationOf,
  readAdminRequest,
  type TypesOf,
} from './protocol/admin-operations.js';
export {
  encodeAnswer,
  encodeErrorAnswer,
  errorOfAnswer,
  KEY_VALUE_BYTES_MIN,
  readKeyValue,
  writeAnswer,
  writeKeyValue,
} from './protocol/answer-codec.js';
export { readClientFrame } from './protocol/client-frame.js';
export { CLIENT_FRAME_BYTES_TARGET, CLIENT_FRAME_VERSION } from './protocol/message-frame.js';
export type {
  CancelMessage,
  ClientMessage,
  ProgressMessage,
  ProposeMessage,
  ReadMessage,
  UnwatchMessage,
} from './protocol/messages.js';
export { answerOf, refusalOf, ServerFrameWriter, isErrorBody } from './protocol/server-frame.js';
export { encodeClusterMap } from './protocol/cluster-map.js';
export { checkCommand, checkRange, invalidCommand, commandOverLimit } from './protocol/command-check.js';
export { commandVersion, decodeCommand, writeCommand } from './protocol/command-codec.js';
export {
  belowLevelReason,
  COMMAND_VERSION,
  LEASE_COMMAND_VERSION,
  LEVEL_3_COMMAND_VERSION,
} from './protocol/command-version.js';
export { type Cursor, cursorScope, decodeCursor, encodeCursor, type GroupPosition } from './protocol/cursor.js';
export {
  decodeExportPage,
  encodeExportPage,
  type ExportPage,
  readStoredPairs,
  type StoredPair,
  writeStoredPair,
} from './protocol/group-export.js';
export { isOpenEnd, prefixEnd, prefixRange, RANGE_END_OPEN } from './protocol/key-range.js';
export { fromOneByteString, keyspacePrefix, toOneByteString, upkeepKeyspace } from './protocol/keyspace.js';
export { DIRECTORY_KEYSPACE, isNamedKeyspace, NAMED_ORDINAL_MAX, namedKeyspace } from './protocol/keyspace.js';
export { checkKeyspace, groupOfKeyspace, SHARDED_KEYSPACE } from './protocol/keyspace.js';
export {
  LEASE_KEYS_MAX,
  LEASE_TTL_MS_MAX,
  LEASE_TTL_MS_MIN,
  leaseOfVshard,
  LEASES_AT_ONCE_MAX,
  vshardOfLease,
} from './protocol/lease-operation.js';
export {
  COMMAND_ANSWER_BYTES_MAX,
  COMMAND_KEYS_READ_MAX,
  COMMAND_KEYS_WRITTEN_MAX,
  KEY_TTL_MS_MAX,
  KEYSPACE_MAX,
  RANGE_PAGE_BYTES,
  TXN_TOTAL_MAX,
  STORED_KEY_BYTES_MAX,
} from './protocol/limits.js';
export { deleteRangeOperation, expiryOf, type NumberAnswer, type NumberOperation } from './protocol/operation.js';
export {
  decodeJsonReply,
  decodeLaneRequest,
  decodeReply,
  encodeAdminRequest,
  encodeErrorReply,
  encodeExportRequest,
  encodeJsonReply,
  encodePing,
  encodeReply,
  type LaneRequest,
} from './protocol/request-lane.js';
export { GROUP_WIDE_VSHARD, vshardOfCommand, vshardOfRange } from './protocol/vshard-of-command.js';
export { readWatchEvent, WATCH_EVENT_BYTES_MIN, writeWatchEvent } from './protocol/watch-event.js';
export { encodeWith } from './protocol/command-codec.js';
export type { KeyspaceOperation } from './protocol/operation.js';
export {
  encodeKeyspaceRequest,
  encodeTokenRequest,
  type KeyspaceEntry,
  TOKEN_BYTES_MAX,
} from './protocol/request-lane.js';
export { NOBODY } from './protocol/lease-operation.js';
export {
  isWideRange,
  namesReservedKeys,
  RESERVED_PREFIX,
  type ReservedKind,
  reservedKindOf,
} from './protocol/reserved-keys.js';
export { escapedLockName, lockNameOf, lockNamesPrefix } from './protocol/lock-names.js';
export { type AccessSources, EndpointAccess } from './access/endpoint-access.js';
export { RequestGate } from './access/request-gate.js';
export type { TokenGate } from './access/token-gate.js';
export {
  DEFAULT_SUBJECT_LIMITS,
  type Grant,
  type Rights,
  type SubjectLimits,
  type TokenRights,
  type TokenVerifier,
  type Verb,
  type VerifiedToken,
} from './access/rights.js';
export { parseKey, readPublicTokenKey, SUBJECT, textOfBytes, TOKEN_KEY_NAME } from './protocol/token-keys.js';
export { decodeGreeting, isGreeting, RELAY_ANNOUNCEMENT_ID } from './protocol/greeting.js';
export { encodeRelayRequest } from './protocol/request-lane.js';
export { FeatureLevel } from '@flotilla/wire/internal';
export type { CallOperation } from './protocol/operation.js';
export { onlyReads } from './access/authorize.js';
export {
  ANY_VERSION,
  type Batch,
  BATCH_CALLS_MAX,
  type Call,
  decodeBatch,
  encodeBatch,
} from './protocol/call-batch.js';
export { traceHeadersOf, traceOf } from './protocol/trace-context.js';
export {
  DEFAULT_MACHINE,
  headKeyOf,
  type InstanceName,
  instanceOfHead,
  instancesPrefix,
  MACHINE_NAME,
  MACHINE_NAME_PATTERN,
  STATE_END,
} from './protocol/machine-keys.js';
export { withoutMachines } from './protocol/watch-event.js';
export { spansMachines } from './protocol/reserved-keys.js';
export { type GroupAtMoment, type Moment, MOMENT_KEPT_MS } from './protocol/moment.js';
export type { BackupHead, Exactness } from './protocol/backup-format.js';
export { type BackupGroup, type BackupSummary, summaryOf } from './protocol/backup-summary.js';
export { type BackupMark, BackupWriter, emptyAccess } from './protocol/backup-writer.js';
