import type { FlotillaError } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';
import type { LogEngine, SnapshotStore } from '@flotilla/storage';
import type { Transport } from '@flotilla/transport';
import type { Hello } from '@flotilla/wire/internal';
import type { GroupSpec } from '../host/group-set/group-set.js';
import type { HostedGroups } from '../host/group-set/hosted-groups.js';
import type { PeerLinks } from '../host/peers/peer-links.js';
import type { PeerRequests, SendRequest } from '../host/peers/peer-requests.js';
import type { RaftLoop } from '../host/raft-loop/raft-loop.js';
import type { StateMachine } from '../host/state-machine.js';
import type { LeaderRequests } from './leader-requests.js';
import type { MemberFolders } from './member-folders.js';
import type { ReplicaList } from './replica-list.js';
import type { StandaloneCatalog } from './standalone-catalog.js';

/** The parts in which a RaftNode and a MultiRaft differ. */
export interface NodeSetup {
  /**
   * A node with a single group fails when that group stops. On other nodes, idle groups quiesce, and the nodes exchange
   * heartbeats.
   */
  readonly isSingleGroup: boolean;
  /** Undefined while the node waits to join. */
  readonly clusterId: () => string | undefined;
  /** Addresses of all nodes by id, this one included; read at each use. */
  readonly members: ReadonlyMap<number, string>;
  readonly transports: readonly Transport[];
  readonly log: LogEngine;
  /** See `ExpectedLog`. */
  readonly claimed: readonly number[] | undefined;
  readonly snapshots: SnapshotStore;
  readonly stateMachine: (group: number) => StateMachine;
  /** The groups to open at start. */
  readonly specs: readonly GroupSpec[];
  /** Records which groups have a log, so that the loss of one is noticed at the next start. */
  readonly replicas: ReplicaList | undefined;
  /** With it, a member that returns with another folder is refused. */
  readonly folders?: MemberFolders | undefined;
  /** Without it, an old copy of the folder goes unnoticed. */
  readonly stored?: Pick<StandaloneCatalog, 'catalog' | 'starts'> | undefined;
  /** The random id of this node's folder. */
  readonly folderId?: string | undefined;
  /** Without it, unknown nodes are refused. */
  readonly changing?: ChangingMembers;
  readonly guard?: PeerGuard;
}

/** Follows the members of a group while they change. */
export interface ChangingMembers {
  connected(node: number): void;
  /** An unknown node has connected as a member. It is accepted if it is a member when this resolves. */
  askStranger(node: number, request: SendRequest): Promise<void>;
}

/** Follows the peers of a node with many groups. */
export interface PeerGuard {
  connected(node: number): void;
  /** Forgets the folders of the nodes that no longer count. */
  forgetFolders(): void;
  readonly mayHear: (node: number, group: number) => boolean;
  readonly leaderCalls: (group: number) => void;
}

/** The parts of a node. */
export interface NodeParts {
  readonly runtime: Runtime;
  readonly groups: HostedGroups;
  readonly leader: LeaderRequests;
  readonly links: PeerLinks;
  readonly requests: PeerRequests;
  readonly loop: RaftLoop;
  /** Aborts when the node stops. */
  readonly stopping: AbortSignal;
  /** Links this node with its current members. */
  linkMembers(): void;
  /** Reports a failed save of the catalog as a failed disk. */
  readonly watchSave: (save: Promise<void>) => void;
  /** Compares the folders in a hello with the known ones, and stops this node's groups if its own was replaced. */
  checkFolders(hello: Hello): void;
  /** Set once a member has shown that this node's folder was replaced. */
  readonly folderRefusal: () => FlotillaError | undefined;
}

/** A node that has started. */
export interface RunningNode<Setup extends NodeSetup> extends NodeParts {
  readonly setup: Setup;
}
