// The store runs no code of users. It passes calls and queries to a handler, which `@flotilla/machine` provides.
import { type FlotillaError, invalidArgument } from '@flotilla/errors/internal';
import type { ClusterNode, MissedReplica } from '@flotilla/cluster/internal';
import type { Command } from '@flotilla/protocol';
import type { CallOperation, QueryOperation, TopTenantReport, TopTenantsQuestion } from '@flotilla/protocol/internal';
import type { Runtime } from '@flotilla/runtime';
import type { SessionCommand } from '@flotilla/wire';
import type { KvStore } from '../store/kv-store.js';

/** A call in the log. */
export interface LoggedCall {
  readonly group: number;
  readonly keyspace: number;
  readonly call: CallOperation;
  readonly index: number;
}

/** A request that the handler ends exactly once, now or later. */
interface HandledRequest<Operation> {
  readonly group: number;
  readonly operation: Operation;
  /** The group's present store. @throws {FlotillaError} if the instance has left it, or the request was cancelled */
  readonly store: () => KvStore;
  readonly fail: (error: unknown) => void;
}

export interface CallRequest extends HandledRequest<CallOperation> {
  readonly session: SessionCommand | undefined;
  /** Whether this node leads the group now. */
  readonly isLeader: () => boolean;
  /** Whether its client has left, or has lately cancelled it. The client may send it again. */
  readonly isCancelled: () => boolean;
  /** Ends the request with the result that its session has, or that it would have. Nothing is logged. */
  readonly answer: (result: Uint8Array) => void;
  /** Logs an operation in place of the caller's, in its session. */
  readonly propose: (operation: CallOperation) => void;
  /**
   * Like `propose`, but waits while the links between the servers are full. It then returns a promise for the end of
   * that wait, which never rejects. `ended` is called before the caller is answered.
   */
  readonly proposeWhenRoom: (
    operation: CallOperation,
    ended: (isCommitted: boolean) => void,
  ) => Promise<void> | undefined;
}

export interface QueryRequest extends HandledRequest<QueryOperation> {
  readonly isStale: boolean;
  readonly answer: (result: Uint8Array) => void;
  /** Says that the answer waits for a change, which is no part of the request's duration in the metrics. */
  readonly defer: () => void;
}

/**
 * What a member knows of its machines, and what is wrong with them. It is the field `machines` of its status. Survives
 * JSON.
 */
export interface MachinesReport {
  /** For each of its machines. The counts are of the groups that it leads. */
  readonly totals?: readonly {
    readonly machine: string;
    readonly indexes: readonly string[];
    readonly instances: number;
    /** Effects and messages that have not ended. */
    readonly waitingWork: number;
  }[];
  /** For each index, in the groups that it leads. */
  readonly indexes?: readonly {
    readonly machine: string;
    readonly index: string;
    /** Those in which some member's version of the index cannot be searched yet. */
    readonly vshardsLeft: number;
    readonly instances: number;
    /** Those that the build has not reached, roughly. */
    readonly instancesLeft: number;
    /** What holds the build up until an operator acts. */
    readonly obstacle: string | null;
  }[];
  /** In the groups that it leads. `lateMs` is that of the oldest timer, and `reason` why some of them wait. */
  readonly overdue: readonly {
    readonly machine: string;
    readonly timers: number;
    readonly lateMs: number;
    readonly reason: string | null;
  }[];
  /** Effects and messages that have not got on for a while, or that have failed and wait for an operator. */
  readonly outbox?: readonly {
    readonly machine: string;
    readonly state: 'stuck' | 'failed';
    readonly items: number;
    /** The parked effects among the stuck items. They have no state of their own. */
    readonly parked?: number;
    readonly reason: string;
  }[];
  /** Only if it has effects, and leads a group in which they are paused, since their instances are copies. */
  readonly pausedEffects?: {
    /** Whether the whole cluster is a copy. Otherwise only imported instances are. */
    readonly isRestored: boolean;
    /** The effects and messages that wait for that reason. */
    readonly items: number;
  };
  /** Only in a cluster with databases: the tenants of all of them. */
  readonly tenants?: TenantsReport;
  /** The same for each database, by name. */
  readonly databases?: Readonly<Record<string, TenantsReport>>;
  /** For each of its typed machines, by name. */
  readonly typedMachines?: Readonly<Record<string, DeploysReport>>;
  /** The members of a variant have the same versions and commands of the machine. Version 0: they lack it. */
  readonly differences: readonly {
    readonly machine: string;
    readonly variants: readonly { readonly nodes: readonly number[]; readonly version: number }[];
  }[];
}

/** What a member knows of the release of one typed machine or database. */
export interface DeploysReport {
  /** Whether its code has passed its check, and its migrations, by name or by id. */
  readonly release?: {
    readonly state: 'checking' | 'accepted' | 'refused';
    readonly migrations: readonly string[];
    /** Its id in hexadecimal digits, and the option `release` if the program gives it. */
    readonly id?: string;
    readonly name?: string;
    /** Why it was refused. */
    readonly reason?: string;
    /** Set if the member's release is held or withdrawn. */
    readonly standing?: 'held' | 'withdrawn';
    /** During a hold: the calls that this member has run since then, and those that failed. */
    readonly calls?: number;
    readonly failures?: number;
    /** The ids under which other members run the same build, as with other settings files. */
    readonly sameBuild?: readonly string[];
    /** Only while other members have other releases. */
    readonly mixed?: {
      readonly forMs: number;
      /** The first files and packages in which they differ. */
      readonly files: readonly string[];
      /** Whether they differ only in settings files. */
      readonly isOneBuild: boolean;
    };
  };
  /** Only once an operator has held or withdrawn a release. */
  readonly rollout?: {
    readonly version: number;
    /** Ids and names. */
    readonly withdrawn: readonly string[];
    readonly canaryGroups: readonly number[];
    /** The groups that it leads although it may not run them, and that no member which answers could take. */
    readonly blockedGroups: readonly number[];
  };
}

/** What a member knows of its tenants. Each list has the first 20. The key of the tenant without one is null. */
export interface TenantsReport extends DeploysReport {
  /** In the groups that it leads: their number, their size, and how many lack a migration of the newest release. */
  readonly count: number;
  readonly bytes: number;
  readonly unmigrated: number;
  /** Those for which a migration has failed on this member. */
  readonly failedCount: number;
  readonly failed: readonly { readonly key: string | null; readonly reason: string }[];
  /** How many tenants cannot be migrated, since a disk is too full. */
  readonly waitingForSpace?: number;
  /** Its copies that are damaged, and for which it has found no good one. */
  readonly damagedCount: number;
  readonly damaged: readonly { readonly key: string | null; readonly reason: string }[];
  /** How many damaged copies it has replaced since its start. */
  readonly mended: number;
  /** The groups that it leads whose tenants exceed the advised size. */
  readonly largeGroups?: readonly { readonly group: number; readonly bytes: number }[];
  /** Whether the text of its commands shows that they set timers. */
  readonly setsTimers?: true;
  /** Why the cluster cannot have its first tenant yet. */
  readonly waitsFor?: string;
  /** Whether its disk has no space for tenants to grow. */
  readonly isDiskLow: boolean;
  /** Its largest group, if its disk has little or no space to receive that again. */
  readonly tightGroup?: { readonly group: number; readonly neededBytes: number; readonly freeBytes: number };
  /** The tenants whose SQL has been running for more than ten seconds. */
  readonly slow: readonly { readonly key: string | null; readonly name: string; readonly forMs: number }[];
}

/** A part of a node that starts and stops with its endpoint. */
export interface Handler {
  /** Called once, when the endpoint starts. Returns a function that stops the handler. */
  start(node: ClusterNode, runtime: Runtime): () => void;
}

/** Runs the calls and queries of typed machines and databases on the stores of one node. */
export interface CallHandler extends Handler {
  /** Undefined until the node belongs to a cluster. */
  report?(): MachinesReport | undefined;
  /** Whether a query on this node waits for a change of its instance. */
  isFollowed?(): boolean;
  /** Rewrites the keys of a led group that still have data which a call has deleted. Resolves to what is left. */
  dropOverwritten?(group: number, budget: RewriteBudget, signal: AbortSignal): Promise<string | undefined>;
  /** Keeps the files of these groups as of their revisions for one backup, and frees those of its other groups. */
  readonly keepFiles?:
    | ((moment: number, groups: readonly { readonly group: number; readonly revision: number }[]) => void)
    | undefined;
  /** Takes the call of a client. What it throws refuses the call. */
  call(request: CallRequest): void;
  /** Takes a query whose read index is applied. What it throws refuses the query. */
  query(request: QueryRequest): void;
  /**
   * Applies an entry on each replica, and returns its result. The caller commits the writes. A FlotillaError undoes
   * them and is the answer; IncompatibleVersion and all other errors stop the group on this node.
   */
  apply(store: KvStore, logged: LoggedCall): Uint8Array;
}

/** Looks after the files of tenants on one node. */
export interface FileHandler extends Handler {
  /** Undefined until it has started. */
  readonly fileUsage: FileUsage | undefined;
  /** Sees each write of a client. What it throws refuses the write. */
  checkWrite(command: Command, group: number): void;
  /** Like `CallHandler.dropOverwritten`, for data that is too costly to erase each day. */
  eraseOnRequest(group: number, signal: AbortSignal): Promise<string | undefined>;
  /** Closes the files of this node that still have deleted data. Resolves to the replicas for which it could not. */
  closeFiles(signal: AbortSignal): Promise<readonly MissedReplica[]>;
}

/** What operators ask about the tenants of a node's replicas. */
export interface FileUsage {
  /** The number of a group's tenants, and the size of their files. */
  totalsOf(group: number): { readonly tenants: number; readonly fileBytes: number };
  bytesByVshard(group: number, signal: AbortSignal): Promise<ReadonlyMap<number, number>>;
  /** @throws {FlotillaError} Overloaded */
  topTenants(question: TopTenantsQuestion, signal: AbortSignal): Promise<readonly TopTenantReport[]>;
}

export function noMachine(): FlotillaError<'InvalidArgument'> {
  const reason = 'this server runs no state machine; start all members with replicate({ machine })';
  return invalidArgument('operation', reason, { message: `${reason}; nothing was done` });
}

/** Keeps the rewriting of keys within the quota, for which their old values count until they are compacted. */
export interface RewriteBudget {
  /** About as much should be rewritten at a time. */
  readonly stepBytes: number;
  /** Resolves to false, without calling `rewrite`, if so many bytes would fill the quota. */
  use(bytes: number, rewrite: () => Promise<unknown>): Promise<boolean>;
}
