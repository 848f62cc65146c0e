/**
 * Everything for Node and Deno: connect to a cluster, run a server, or replicate your own state machines.
 *
 * @module
 */
export { backup } from './backup.js';
export { connect, type ConnectOptions } from './connect.js';
export type { Credentials, EmbeddedOptions, GroupServer, LogRecord, RecordLogger } from '@flotilla/node';
export { type BackupsOptions, type EmbeddedServer, serve, type ServeOptions, type SpiffeOptions } from '@flotilla/node';
export { replicate } from './replicate.js';
export type { ReplicateOptions } from '@flotilla/node';
export { restore, type RestoreOptions, type RestoreResult } from '@flotilla/node';
export type { BytesMember, BytesMemberOptions } from './replicate-groups.js';
export type { MachinesOptions, MemberOptions } from '@flotilla/node/internal/server';
export { vshardOfKey } from './vshard-of-key.js';
export {
  type AnsweredEntry,
  type CallOptions,
  CLUSTER_SETTINGS,
  ClusterNode,
  type ClusterNodeConfig,
  type ClusterNodeOptions,
  type Command,
  type CommandCallOptions,
  type ConfigSetting,
  type ConfigSettings,
  decodeSessionResult,
  type ElectionGate,
  type ForkedState,
  type GroupMember,
  type LoadProvider,
  type MemberChange,
  type MigrationResult,
  type MoveDispatcher,
  MultiRaft,
  type MultiRaftOptions,
  type PinnedSnapshot,
  type QueryEntry,
  type QueryRange,
  type RunningQuery,
  RaftNode,
  type RaftNodeOptions,
  type Readiness,
  type RebalancerParts,
  type ReplaceRebalancerParts,
  type SessionLimits,
  SessionStateMachine,
  type SplitOptions,
  type SplitResult,
  type StateMachine,
  type Submitted,
  type SweepOptions,
  type SweepReport,
} from '@flotilla/cluster';
export {
  type BytesLike,
  type ClientOptions,
  compare,
  exists,
  type FlotillaAdmin,
  FlotillaClient,
  type JsonView,
  type Keyspace,
  type KeyValuePair,
  type Contender,
  lazyStore,
  type FormSubmitEvent,
  type SendInput,
  type Submission,
  submission,
  type SubmissionSnapshot,
  type Leader,
  type Leadership,
  type Lease,
  type LiveView,
  type Lock,
  missing,
  op,
  type Registration,
  unchanged,
  type Watch,
  type WatchedEvent,
} from '@flotilla/client';
export { type ErrorCode, FlotillaError, isFlotillaError } from '@flotilla/errors';
export * from '@flotilla/machine';
export type { Split } from '@flotilla/routing';
export { nodeFiles, openNodeStorage } from '@flotilla/storage-node';
export * from '@flotilla/tokens';
export { webSocketTransport } from '@flotilla/transport-ws';
export { encodeSessionEnvelope, type SessionEnvelope } from '@flotilla/wire';
export type * from './types.js';
