import type { FlotillaError } from '@flotilla/errors';
import type {
  AddedMemberReport,
  ErasureReport,
  MemberReport,
  MigrationReport,
  PublicTokenKey,
  RebalanceReport,
  RepairReport,
  SplitReport,
  StoreReport,
  TakenPoint,
  TokensReport,
  VshardReport,
} from '@flotilla/protocol';
import type { GroupReport, NodeReport as StatusReport } from '@flotilla/wire';
import type { CallOptions } from '../data/requests.js';

/** The status of a node, with the fields that its host adds, such as a process id or an HTTP address. */
export interface NodeReport extends StatusReport {
  readonly [field: string]: unknown;
}

/** A group of the cluster, combined from the reports of all reachable nodes. */
export interface GroupSummary {
  readonly group: number;
  /**
   * The leader of the highest term that any node knows; undefined if there is none, or it is down or has no majority.
   */
  readonly leader: number | undefined;
  readonly term: number;
  readonly voters: readonly number[];
  /** The voters that work: their replica runs, or they did not answer but another node hears them. */
  readonly liveVoters: readonly number[];
  readonly learners: readonly number[];
  readonly vshardCount: number;
  /** Each reachable replica's own view, ascending by node. Empty if none answers. */
  readonly replicas: readonly ({ readonly node: number } & GroupReport)[];
}

/** The status of one node, or the error that prevented it. */
export type NodeAnswer =
  | { readonly reachable: true; readonly endpoint: string; readonly report: NodeReport }
  | {
      readonly reachable: false;
      readonly endpoint: string;
      /** 0: only the endpoint is known. */
      readonly id: number;
      readonly error: FlotillaError;
    };

/** Manages the cluster's nodes. Changes are forwarded to the leader of group 0. */
export interface MembersAdmin {
  /** Nodes with their replicas, as the node that answers knows them; works without a leader. */
  list(options?: CallOptions): Promise<readonly MemberReport[]>;
  /** Reserves an id for a new node. */
  add(request?: { readonly nodeId?: number }, options?: CallOptions): Promise<AddedMemberReport>;
  /** Moves a node's replicas to other nodes and removes it. Resolves when that is done. */
  remove(node: number, options?: CallOptions): Promise<void>;
  /** Replaces a node with another. Resolves when the old one is removed. */
  replace(oldNode: number, newNode: number, options?: CallOptions): Promise<void>;
  /** Cancels the removal of a node that is still draining. It keeps the replicas that it still has. */
  keep(node: number, options?: CallOptions): Promise<void>;
  /**
   * Keeps a server from leading, as before maintenance. Resolves when that is decided; its leaders leave soon after.
   * Rejects with InvalidArgument unless the cordoned servers stay a minority. With `durationMs`, from 1 second to
   * 7 days, the cordon ends by itself, and until then the server is not replaced, even if it is down.
   */
  cordon(node: number, options?: CallOptions & { readonly durationMs?: number | undefined }): Promise<void>;
  /** Lets a server lead again. */
  uncordon(node: number, options?: CallOptions): Promise<void>;
  /**
   * Pins and unpins public keys of a node. A pin is the SHA-256 of the SubjectPublicKeyInfo in lower-case hex.
   * An unpinned key is revoked for good, unless another member has it too. The last pin of a node cannot be removed.
   * With SPIFFE settings, give ids instead; unpinning one does not revoke it.
   */
  pin(
    node: number,
    change: { readonly add?: readonly string[]; readonly remove?: readonly string[] },
    options?: CallOptions,
  ): Promise<void>;
}

/** Manages the keys that sign tokens. When a change resolves, it holds on all servers that can be reached. */
export interface TokensAdmin {
  /** Accepts the tokens of a key from `createTokenKey`. A private key is refused before it is sent. */
  addKey(publicKey: PublicTokenKey | string, options?: CallOptions): Promise<void>;
  /** Refuses all tokens of a key, also on open connections. Rejects with InvalidArgument for an unknown id. */
  removeKey(id: string, options?: CallOptions): Promise<void>;
  /** Refuses the tokens that a subject has got until now, also on open connections. Later ones work. */
  revoke(subject: string, options?: CallOptions): Promise<void>;
  list(options?: CallOptions): Promise<TokensReport>;
}

/** Revokes certificates by their pins. A pin is the SHA-256 of the SubjectPublicKeyInfo in lower-case hex. */
export interface CertificatesAdmin {
  /**
   * Refuses every certificate with one of these keys or SPIFFE ids for good: in every role, and also on open
   * connections. Rejects with InvalidArgument for the caller's own, and with UnsafeMembershipChange if a group would
   * lose its majority.
   */
  revoke(pins: string | readonly string[], options?: CallOptions): Promise<void>;
  list(options?: CallOptions): Promise<{ readonly revoked: readonly string[] }>;
}

/** Options for `repair`. */
export interface RepairOptions extends CallOptions {
  /** Default: all groups that have no majority. */
  readonly groups?: readonly number[];
  /** Only report the plan (default false). */
  readonly dryRun?: boolean;
  /** Groups without any replica start again without data. Otherwise such a group refuses the repair. */
  readonly startLostGroupsEmpty?: boolean;
  /** The nodes that may be taken out of the cluster, as a dry run listed them. Default: any. */
  readonly lostNodes?: readonly number[];
}

/** Administrative operations. For membership changes, `timeoutMs` defaults to 10 minutes. */
export interface AdminClient {
  readonly members: MembersAdmin;
  readonly tokens: TokensAdmin;
  readonly certificates: CertificatesAdmin;
  /** The status of the node at one endpoint. Works without a leader or any other node. */
  nodeStatus(endpoint: string, options?: CallOptions): Promise<NodeReport>;
  /** The statuses of all endpoints and members. An unreachable node is listed with its error. */
  statuses(options?: CallOptions): Promise<readonly NodeAnswer[]>;
  /** All groups, from the reports of all reachable nodes; works without a leader. */
  groups(options?: CallOptions): Promise<readonly GroupSummary[]>;
  /** Hands a group's leadership to one of its voters; resolves when it leads. */
  transfer(group: number, to: number, options?: CallOptions): Promise<void>;
  /** Runs a sweep of the rebalancer now, or only reports its plan. Resolves once the moves are decided. */
  rebalance(options?: CallOptions & { readonly dryRun?: boolean }): Promise<RebalanceReport>;
  /** The last sweeps of the rebalancer, oldest first, as the leader of group 0 remembers them. */
  rebalanceLog(options?: CallOptions): Promise<readonly RebalanceReport[]>;
  /**
   * Resolves once all that was deleted or overwritten before the call has left the history, the log and the snapshots
   * of every replica, except those that it names. It compacts the whole history, and each replica writes a snapshot.
   */
  erase(options?: CallOptions): Promise<ErasureReport>;
  /**
   * Takes a point of the automatic backups now, and resolves when it is stored. The point has every write that was
   * acknowledged before the call. The default timeout is 10 minutes.
   *
   * @throws {FlotillaError} InvalidConfig if the cluster has no automatic backups; StorageFailed if the folder or the
   * bucket does not take the point; NotReady if the cluster cannot give one
   */
  backupNow(options?: CallOptions): Promise<TakenPoint>;
  /**
   * Confirms that the automatic backups have ended on purpose, which ends the problem `backup_dropped`.
   *
   * @throws {FlotillaError} InvalidConfig while a member still has the option `backups`
   */
  backupOff(options?: CallOptions): Promise<void>;
  /** Keeps the rebalancer from starting moves and splits, also repairs, until `resumeMoves`. Those under way go on. */
  pauseMoves(options?: CallOptions): Promise<void>;
  /** Ends the pause of moves, if there is one. */
  resumeMoves(options?: CallOptions): Promise<void>;
  /**
   * Splits vShards off into a new group, by default half of them; resolves when the split has ended.
   */
  split(group: number, options?: CallOptions & { readonly vshards?: readonly number[] }): Promise<SplitReport>;
  /**
   * Gives a vShard a group of its own, and moves one of its replicas to a node; resolves when it is there. It is
   * refused as `split` is, and with QuotaExceeded if the replica does not fit.
   */
  migrate(vshard: number, node: number, options?: CallOptions): Promise<MigrationReport>;
  /**
   * Sets the number of voters of each data group, from 1 to 9 and at most the number of servers. The groups follow one
   * replica at a time; with `wait`, the call resolves when all have.
   */
  setReplicationFactor(factor: number, options?: CallOptions & { readonly wait?: boolean }): Promise<void>;
  /**
   * Continues each data group that lost its majority from its newest surviving replica, and takes the lost nodes out of
   * the cluster for good. Acknowledged writes may be lost. Resolves when the groups serve.
   */
  repair(options?: RepairOptions): Promise<RepairReport>;
  /** Sizes and revisions of the stores of the node at one endpoint. */
  stores(endpoint: string, options?: CallOptions): Promise<readonly StoreReport[]>;
  /**
   * Requests by vShard at the node at one endpoint, and the sizes of the vShards of `groups` (default: none), for which
   * the node walks all their keys.
   */
  vshards(
    endpoint: string,
    options?: CallOptions & { readonly groups?: readonly number[] },
  ): Promise<readonly VshardReport[]>;
}
