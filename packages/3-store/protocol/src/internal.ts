// For the other packages of Flotilla only. These names may change in any release.
export { checkShape } from './admin-fields.js';
export type { PointAnswer } from './admin-reports.js';
export {
  adminRequestOf,
  type AnyOperation,
  type FieldsOf,
  type OperationName,
  type ClientOperationName,
  clientOperationOf,
  operationOf,
  readAdminRequest,
  type TypesOf,
} from './admin-request.js';
export {
  decodeAnswer,
  encodeAnswer,
  encodeErrorAnswer,
  errorOfAnswer,
  KEY_VALUE_BYTES_MIN,
  readKeyValue,
  writeAnswer,
  writeKeyValue,
} from './answer-codec.js';
export {
  BACKUP_MAGIC,
  BACKUP_VERSION,
  type BackupHead,
  BLOCK_BYTES_MAX,
  BLOCK_HEAD_BYTES,
  BlockKind,
  type Exactness,
  GROUP_END,
  GROUP_START,
  HEAD,
  PREAMBLE_BYTES,
  preambleChecksum,
} from './backup-format.js';
export { type BackupGroup, type BackupSummary, summaryOf } from './backup-summary.js';
export { type BackupMark, BackupWriter } from './backup-writer.js';
export {
  ANY_VERSION,
  type AttemptName,
  type Batch,
  BATCH_CALLS_MAX,
  type Call,
  decodeBatch,
  encodeBatch,
  inspectRead,
} from './call-batch.js';
export { readClientFrame } from './client-frame.js';
export { encodeClusterMap } from './cluster-map.js';
export {
  checkCallerInput,
  checkCommand,
  checkRange,
  checkTxnTotal,
  commandOverLimit,
  invalidCommand,
} from './command-check.js';
export {
  commandVersion,
  decodeCommand,
  encodeClientCommand,
  encodeCommand,
  encodeWith,
  isKnownVersion,
  unknownCommandVersion,
  writeCommand,
} from './command-codec.js';
export {
  COMMAND_VERSION,
  LEASE_COMMAND_VERSION,
  LEVEL_3_COMMAND_VERSION,
  LEVEL_4_COMMAND_VERSION,
  LEVEL_8_COMMAND_VERSION,
} from './command-formats.js';
export { type Cursor, cursorScope, decodeCursor, encodeCursor, encodeShortCursor } from './cursor.js';
export type { FullQuota } from './full-quota.js';
export { decodeGreeting, encodeGreeting, isGreeting, RELAY_ANNOUNCEMENT_ID } from './greeting.js';
export {
  decodeExportPage,
  encodeExportPage,
  EXPORT_REQUEST,
  type ExportPart,
  FINGERPRINTS_MAX,
  type PartRequest,
  type ExportPage,
  readStoredPairs,
  type StoredPair,
  writeStoredPair,
} from './group-export.js';
export { CLOCK_ORIGINS, type ClockOrigin, type KeyCheckpointOperation } from './key-checkpoint.js';
export {
  ALL_KEYS,
  behind,
  isOpenEnd,
  keyAfter,
  prefixEnd,
  prefixRange,
  RANGE_END_OPEN,
  shownKey,
} from './key-range.js';
export {
  checkKeyspace,
  isKeyspace,
  KEYSPACE_IDS,
  DIRECTORY_KEYSPACE,
  fromOneByteString,
  groupOfKeyspace,
  isMovableKeyspace,
  isNamedKeyspace,
  keyspaceOfKey,
  keyspacePrefix,
  keyspacePrefixLength,
  NAMED_ORDINAL_MAX,
  namedKeyspace,
  SHARDED_KEYSPACE,
  toOneByteString,
  upkeepKeyspace,
} from './keyspace.js';
export {
  LEASE_KEYS_MAX,
  LEASE_TTL_MS_MAX,
  LEASE_TTL_MS_MIN,
  type LeaseCheckpointOperation,
  leaseOfVshard,
  LEASES_AT_ONCE_MAX,
  NO_DEADLINE,
  NOBODY,
  OWNER_LENGTH_MAX,
  vshardOfLease,
} from './lease-operation.js';
export {
  COMMAND_ANSWER_BYTES_MAX,
  COMMAND_KEYS_READ_MAX,
  COMMAND_KEYS_WRITTEN_MAX,
  KEY_TTL_MS_MAX,
  KEYSPACE_MAX,
  NUMBER_DIGITS_MAX,
  OWNER_KEYS_READ_MAX,
  RANGE_PAGE_BYTES,
  STORED_KEY_BYTES_MAX,
  TXN_TOTAL_MAX,
} from './limits.js';
export { escapedLockName, lockNameOf, lockNamesPrefix } from './lock-names.js';
export {
  DEFAULT_MACHINE,
  headKeyOf,
  type InstanceName,
  instanceOfHead,
  instancesPrefix,
  MACHINE_NAME,
  MACHINE_NAME_PATTERN,
  EFFECTS_FOLDER,
  HOLDS_FOLDER,
  holdsPrefix,
  mailboxOf,
  RECEIPTS_FOLDER,
  IMPORTED_SUFFIX,
  STATE_END,
} from './machine-keys.js';
export { applyMapChanges, encodeMapChanges } from './map-changes.js';
export { type GroupRead, mergePages, momentOf, pairOrder, type PairOrder } from './merged-read.js';
export { CLIENT_FRAME_BYTES_TARGET, CLIENT_FRAME_VERSION } from './message-frame.js';
export type {
  CancelMessage,
  ClientMessage,
  GroupStart,
  ProgressMessage,
  ProposeMessage,
  ReadMessage,
  UnwatchMessage,
  WatchMoreMessage,
  WatchSpec,
} from './messages.js';
export { type GroupAtMoment, type Moment, MOMENT_KEPT_MS } from './moment.js';
export {
  type CallOperation,
  deleteRangeOperation,
  type Expiry,
  expiryOf,
  type GroupOutcome,
  hasRange,
  type KeyspaceOperation,
  mayAddData,
  type NumberAnswer,
  type NumberOperation,
  putOperation,
  type QueryOperation,
  rangeOperation,
} from './operation.js';
export type { GroupPosition } from './packed-positions.js';
export {
  decodeJsonReply,
  decodeLaneRequest,
  decodeReply,
  encodeAdminRequest,
  encodeErrorReply,
  encodeExportRequest,
  encodeJsonReply,
  encodeKeyspaceRequest,
  encodeMapChangesRequest,
  encodePing,
  encodeRelayRequest,
  encodeReply,
  encodeTokenRequest,
  isPing,
  type KeyspaceEntry,
  type LaneRequest,
  relayedRequestOf,
  TOKEN_BYTES_MAX,
} from './request-lane.js';
export {
  isReservedKeyspace,
  isStoredMachineKey,
  isWideRange,
  namesMachines,
  namesReservedKeys,
  RESERVED_PREFIX,
  type ReservedKind,
  reservedKindOf,
  spansMachines,
  STORED_MACHINES,
} from './reserved-keys.js';
export {
  DEFAULT_SUBJECT_LIMITS,
  type Rights,
  type TokenRights,
  type TokenVerifier,
  type Verb,
  type VerifiedToken,
} from './rights.js';
export { answerOf, isErrorBody, refusalOf, ServerFrameWriter } from './server-frame.js';
export { parseKey, readPublicTokenKey, SUBJECT, textOfBytes, TOKEN_KEY_NAME } from './token-keys.js';
export { traceHeadersOf, traceOf } from './trace-context.js';
export { GROUP_WIDE_VSHARD, vshardOfCommand, vshardOfRange } from './vshard-of-command.js';
export { readWatchEvent, WATCH_EVENT_BYTES_MIN, withoutMachines, writeWatchEvent } from './watch-event.js';
export { sparingReservedKeys } from './wide-deletes.js';
export { headOfListedForm, listedFormOf, reachOf } from './listing.js';
export { LEVEL_12_COMMAND_VERSION } from './command-formats.js';
export { chosenKey, keyInArguments, keyInOptions, withInstanceKey } from './instance-keys.js';
export { needingKeptKeys } from './kept-expiries.js';
export { keepingSearchesWhole } from './machine-puts.js';
export type { Listing } from './operation.js';
export {
  areOfOneVersion,
  buildsPrefix,
  importNotesPrefix,
  builtPrefix,
  ENTRIES_SUFFIX,
  entriesPrefix,
  entriesRange,
  entryKeyOf,
  inMainLocation,
  type IndexLocation,
  mainLocationOf,
  sideLocationOf,
  headOfEntry,
  INDEX_ROOT,
  keyInVshard,
  tagOfVshard,
} from './index-keys.js';
export { encodeParts, END as VALUE_END, type IndexBounds } from './index-values.js';
export { STATE_CALL } from './call-batch.js';
export { encodeCallOnceRequest, type KeyedCall } from './request-lane.js';
export {
  decodeKeyedAnswer,
  encodeKeyedAnswer,
  encodeKeyedWrite,
  IDEMPOTENCY_KEY_PATTERN,
  type KeyedAnswer,
  type KeyedWrite,
} from './keyed-write.js';
export { PACKED_PAGES, TENANT_BLOCK, type TenantBlock } from './backup-format.js';
export { contentsOfBackup } from './migrations/backup-versions.js';
export { type BackupTenants, TenantTally } from './backup-summary.js';
export { partsOfQualifiedKey, QUALIFIED_KEY, qualifiedKey } from './qualified-keys.js';
export {
  TENANT_SORTS,
  TOP_TENANTS_INTERVAL_MS_MAX,
  TOP_TENANTS_MAX,
  type TopTenantReport,
  type TopTenantsQuestion,
} from './top-tenants.js';
export { FINGERPRINTS, PairFingerprint } from './pair-fingerprint.js';
export type {
  BackupAccess,
  BackupPoint,
  BucketCredentials,
  BucketKeys,
  PointChoice,
  RestoreProgress,
} from './backup-points.js';
export * from './rollout-record.js';
// The public names too, so that a file needs only one import of this package.
export * from './index.js';
export { COPY_MARKS, IMPORT_MARKS, importMarkOf, RESTORE_MARKS, restoreMarkOf } from './copy-marks.js';
export { UNDO_POINTS_PREFIX } from './undo-notes.js';
