export { connect, type ConnectOptions } from './connect.js';
export type { Credentials } from './credentials.js';
export { type EmbeddedServer, serve, type ServeOptions } from '@flotilla/node';
export { replicate, type ReplicateOptions } from './replicate.js';
export {
  ClusterNode,
  type ClusterNodeConfig,
  type ClusterNodeOptions,
  type Command,
  type MemberChange,
  MultiRaft,
  type MultiRaftOptions,
  type PinnedSnapshot,
  RaftNode,
  type RaftNodeOptions,
  type StateMachine,
  type Submitted,
} from '@flotilla/cluster';
export {
  type ClientOptions,
  compare,
  exists,
  FlotillaAdmin,
  FlotillaClient,
  KeyValuePair,
  type Contender,
  type Leader,
  type Leadership,
  type Lease,
  type LiveView,
  type Lock,
  missing,
  op,
  type Registration,
  type Watch,
  type WatchedEvent,
} from '@flotilla/client';
export { type ErrorCode, FlotillaError, isFlotillaError } from '@flotilla/errors';
export { openNodeStorage } from '@flotilla/storage-node';
export { webSocketTransport } from '@flotilla/transport-ws';
