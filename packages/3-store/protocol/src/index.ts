export type { AdminRequest } from './admin-request.js';
export type {
  AddedMemberReport,
  MemberReport,
  MigrationReport,
  RebalanceReport,
  ErasureReport,
  OlderCopy,
  RepairReport,
  SplitReport,
  StoreReport,
  TakenPoint,
  VshardReport,
} from './admin-reports.js';
export { ClientFrameWriter } from './client-frame.js';
export { type ClusterMap, decodeClusterMap, type GroupLeader } from './cluster-map.js';
export type { ExportRequest } from './group-export.js';
export type { KeyRange } from './key-range.js';
export { keyspaceOfGroup } from './keyspace.js';
export type {
  LeaseAnswer,
  LeaseEndAnswer,
  LeaseExpireOperation,
  LeaseGrantAnswer,
  LeaseGrantOperation,
  LeaseKeepAliveAnswer,
  LeaseKeepAliveOperation,
  LeaseListAnswer,
  LeaseListOperation,
  LeaseName,
  LeaseReadOperation,
  LeaseRevokeOperation,
  LeaseState,
  LeaseWriteOperation,
} from './lease-operation.js';
export { KEY_BYTES_MAX, REQUEST_BYTES_MAX, TXN_OPERATIONS_MAX, VALUE_BYTES_MAX } from './limits.js';
export type {
  AnswerMessage,
  Consistency,
  ServerMessage,
  WatchEndedMessage,
  WatchEventsMessage,
  WatchMessage,
  WatchProgressMessage,
  WatchStartedMessage,
} from './messages.js';
export type {
  Command,
  CommandAnswer,
  CompactAnswer,
  CompactOperation,
  Compare,
  CompareRelation,
  CompareTarget,
  DeleteRangeAnswer,
  DeleteRangeOperation,
  KeyValue,
  Operation,
  OperationAnswer,
  PutAnswer,
  PutOperation,
  RangeAnswer,
  RangeOperation,
  SortOrder,
  SortTarget,
  TxnAnswer,
  TxnOperation,
} from './operation.js';
export { encodeMapRequest } from './request-lane.js';
export type { Grant, MachineGrant, SubjectLimits } from './rights.js';
export { readServerFrame } from './server-frame.js';
export type { PublicTokenKey, TokensReport } from './token-keys.js';
export type { WatchEvent } from './watch-event.js';
export type { IndexPart, IndexValue } from './index-values.js';
export { type InstanceKey, NO_KEY } from './instance-keys.js';
