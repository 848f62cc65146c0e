export type {
  AdminClient,
  CertificatesAdmin,
  GroupSummary,
  MembersAdmin,
  NodeAnswer,
  NodeReport,
  TokensAdmin,
} from './admin/admin-api.js';
export type { AdminOptions, FlotillaAdmin } from './admin/flotilla-admin.js';
export type { GroupReport, MoveReport, OtherGroupReport, PeerReport, TrailingVoterReport } from '@flotilla/wire';
export type { KeyValueClient } from './client-api.js';
export type { ClientLimits, ClientOptions } from './client-options.js';
export { FlotillaClient } from './flotilla-client.js';
export type { BytesLike } from './data/arguments.js';
export type { ClusterLayout, ExportOptions, GroupPage, GroupReplica } from './data/group-export.js';
export type { JsonEntry, JsonView } from './data/json-view.js';
export type { KeySelector } from './data/key-selector.js';
export type { Bytes, KeyValuePair } from './data/key-value-pair.js';
export type {
  CallOptions,
  CompactTarget,
  CompareSpec,
  DeleteOptions,
  GetOptions,
  KeyCallOptions,
  NumberOptions,
  PutOptions,
  RangeOptions,
  Relation,
  ScanOptions,
  TxnOpSpec,
  TxnSpec,
  WriteOptions,
} from './data/requests.js';
export type { DeleteResult, PutResult, RangeResult, TxnOpResult, TxnResult, WriteResult } from './data/results.js';
export type { StandardSchema } from './data/standard-schema.js';
export { compare, exists, missing, op, type TxnBuilder, unchanged } from './data/txn-builder.js';
export type { UpdateOptions } from './data/update.js';
export type { ExportCounts, ExportLinesOptions, ImportCounts, ImportLinesOptions } from './json-lines/lines-api.js';
export type { ImportSource } from './json-lines/read-source.js';
export type { Keyspace } from './core/scoped-client.js';
export type { Releases, RolloutState } from './releases/releases-api.js';
export type { KeyspaceInfo, Keyspaces } from './keyspace/keyspace-api.js';
export type { Lease, LeaseInfo, LeaseOptions, Leases } from './lease/lease-api.js';
export type { FormSubmitEvent } from './live/submit-form.js';
export { lazyStore } from './live/lazy-store.js';
export type { FollowOptions, Live, LiveSnapshot, LiveStore } from './live/live-api.js';
export { type SendInput, type Submission, submission, type SubmissionSnapshot } from './live/submission.js';
export type { FollowKeysOptions, LiveView } from './live/live-pairs.js';
export type {
  Contender,
  ContendersOptions,
  ElectOptions,
  Leader,
  Leadership,
  LockNamesOptions,
  LockOptions,
  TryLockOptions,
} from './lock/lock-api.js';
export type { Lock } from './lock/lock.js';
export type {
  FollowQueryOptions,
  Instance,
  InstanceOptions,
  InstanceReport,
  Instances,
  ListInstancesOptions,
  ListWorkOptions,
  MachineTypes,
  QueryResult,
  RetryWorkOptions,
  UntypedMachine,
  WorkItem,
} from './machine/instances-api.js';
export type { OpenTelemetry } from './machine/open-telemetry.js';
export type { FailedTimer, Failure, OutboxItem, ScheduledCommand } from '@flotilla/machine-format';
export type { RegisterOptions, Registration } from './presence/kept-registration.js';
export type { ConnectedWatch, Watch, WatchBatch, WatchedEvent, WatchOptions } from './watch/watch-api.js';
export type {
  AddedMemberReport,
  Consistency,
  MemberReport,
  MigrationReport,
  PublicTokenKey,
  RebalanceReport,
  ErasureReport,
  OlderCopy,
  TakenPoint,
  RepairReport,
  SplitReport,
  StoreReport,
  TokensReport,
  VshardReport,
} from '@flotilla/protocol';
export type {
  Listed,
  Listing,
  MigrateAllOptions,
  MigrationProgress,
  Page,
  Search,
  PageOptions,
  SearchOptions,
} from './machine/listing-api.js';
export type { CommandOptions } from './machine/instances-api.js';
export type { IndexPart, IndexValue } from '@flotilla/protocol';
export type { Tenants, TenantTypes } from './machine/tenants-api.js';
export { type InstanceKey, NO_KEY } from '@flotilla/protocol';
