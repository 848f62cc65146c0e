// The results of the admin operations, as they travel in JSON.

/** A node of the cluster with the replicas that it holds: the answer to `membersList` is a list of them. */
export interface MemberReport {
  readonly id: number;
  readonly name: string;
  readonly addresses: readonly string[];
  /** `joining`, `active`, `draining`, `decommissioned` or `learner`. */
  readonly state: string;
  /** 16 hexadecimal digits. */
  readonly incarnation: string;
  /** Whether it may vote. */
  readonly voter: boolean;
  /** Its pinned keys, as SHA-256 of the SubjectPublicKeyInfo: 64 hexadecimal digits each. Empty: not pinned. */
  readonly spkiPins: readonly string[];
  /** The SPIFFE ids on record for it, if any. Servers with SPIFFE settings check these instead of its keys. */
  readonly spiffeIds?: readonly string[];
  /** Groups in which it votes, ascending. */
  readonly voterOf: readonly number[];
  /** Groups that it follows as learner, ascending. */
  readonly learnerOf: readonly number[];
  /** Groups that it leads, as far as is known, ascending. */
  readonly leaderOf: readonly number[];
  /** Why it is kept from leading: `operator`, `slow-disk` or `freezes`. Absent if it is not. */
  readonly cordon?: string;
}

/** The answer to `membersAdd`. */
export interface AddedMemberReport {
  /** The id to start the new node with. */
  readonly nodeId: number;
  readonly clusterId: string;
  /** Addresses of nodes that it can join through. */
  readonly seeds: readonly string[];
}

/** The result of a sweep of the rebalancer. */
export interface RebalanceReport {
  /** When it ended, in ms since 1970. */
  readonly at: number;
  /** `moved`, `planned` (a dry run that found something to move), `nothing`, `skipped` or `failed`. */
  readonly outcome: string;
  /** Why nothing moved, or what holds moves back; may be empty. */
  readonly remark: string;
  /**
   * `settled`: no move could improve it. `moving`: it will improve by itself. `blocked`: it needs an operator, for the
   * reasons in `remark`. Missing if the sweep did not check the placement, or an earlier release made it.
   */
  readonly placement?: string;
  readonly moves: readonly {
    readonly group: number;
    /** The node that loses its replica; missing if the group gains one. */
    readonly from?: number | undefined;
    /** The node that gets the replica; 0: the group loses one. */
    readonly to: number;
    /** `repair`, `memory`, `spread`, `size`, `even` or `load`. */
    readonly reason: string;
  }[];
  /** The split that the sweep began, or would begin. `reason` is `size` or `load`. */
  readonly split?: {
    readonly group: number;
    readonly vshards: readonly number[];
    readonly keyspaces?: { readonly from: number; readonly to: number };
    readonly reason: string;
  };
  /** The number of consecutive sweeps with this outcome. */
  readonly times: number;
}

/** The answer to `split`. */
export interface SplitReport {
  readonly group: number;
  /** The new group. */
  readonly child: number;
  /** The vShards of the new group, ascending. */
  readonly vshards: readonly number[];
}

/** The answer to `migrate`. */
export interface MigrationReport {
  readonly vshard: number;
  /** The group that owns this vShard and no other. */
  readonly group: number;
  readonly voters: readonly number[];
  /** Set if the data moved but the leadership did not. */
  readonly remark?: string;
}

/** What an erasure has left. */
export interface ErasureReport {
  /** The nodes that may still have deleted data, with the groups concerned. Empty if it has left them all. */
  readonly missed: readonly { readonly node: number; readonly groups: readonly number[]; readonly reason: string }[];
  /** Only with pruned automatic backups: when the data will have left them, if they keep succeeding. ISO 8601. */
  readonly leavesBackupsBy?: string;
  /** The automatic backups that keep the data beyond that time. Absent if none are known. */
  readonly olderCopies?: readonly OlderCopy[];
}

/** Automatic backups that keep deleted data until somebody removes them. */
export interface OlderCopy {
  /**
   * `former`: a predecessor of this cluster has written them, or this cluster before it moved. `unknown`: they may be
   * those of a predecessor. `versions`: the bucket keeps deleted objects. `not-pruned`: pruning fails, or has ended.
   */
  readonly kind: 'former' | 'unknown' | 'versions' | 'not-pruned';
  /** The folder, or the URL of the bucket; null if it is unknown. */
  readonly to: string | null;
  /** The name of their folder there. */
  readonly cluster: string;
  readonly reason: string;
}

/** A point of automatic backups that was taken on request. */
export interface TakenPoint {
  /** The folder, or the URL of the bucket. It has no secrets. */
  readonly to: string;
  /** The id of the cluster, as `--cluster` and the option `cluster` take it. */
  readonly cluster: string;
  /** ISO 8601. As the value of `--at`, it selects exactly this point. */
  readonly time: string;
  /** The same time in ms since 1970. */
  readonly timeMs: number;
  /** False if the point lacks a tenant of which no member had a good copy. */
  readonly isComplete: boolean;
}

/** A failure travels as a result, since a client would take an error of the store for one of the server, and retry. */
export type PointAnswer =
  | { readonly point: TakenPoint }
  | { readonly failure: 'no-backups' | 'store' | 'cluster'; readonly reason: string };

/** The result or the plan of a repair. Both lists are empty if every group has a majority. */
export interface RepairReport {
  /** The nodes that it takes out of the cluster for good. */
  readonly lostNodes: readonly number[];
  readonly groups: readonly {
    readonly group: number;
    /** The number of its vShards. */
    readonly vshards: number;
    /** The node that continues the group. */
    readonly node: number;
    /**
     * Where the data comes from: the replica of a `voter`, that of a `learner`, the `parent` that the group was split
     * from, or `none`: the group starts empty.
     */
    readonly source: string;
    /** The end of that replica's log; later writes are lost. 0 without a replica. */
    readonly lastIndex: number;
    /** Entries at the end of the log that the replica does not know to be committed. They are kept. */
    readonly uncertainEntries: number;
  }[];
}

/** The store of one group: the answer to `stores` is a list of them, ascending by group. */
export interface StoreReport {
  readonly group: number;
  readonly revision: number;
  readonly compactRevision: number;
  /** Keys that exist. */
  readonly keys: number;
  /** Versions that can still be watched. */
  readonly historyVersions: number;
  /** Bytes in memory; an estimate. */
  readonly bytes: number;
  /** The size of the files of its tenants. Missing on a server without databases. */
  readonly fileBytes?: number;
  /** The number of its tenants, in all databases. Missing on a server without databases. */
  readonly tenants?: number;
  readonly watchers: number;
}

/** A vShard at one node. The answer to `vshards` lists those with requests or keys, ascending. */
export interface VshardReport {
  readonly vshard: number;
  /** Reads and writes of its keys that the node got since its start. Wraps at 2^32. */
  readonly requests: number;
  /** Keys that exist; 0 if its group was not asked for. */
  readonly keys: number;
  /** Memory of those keys and their values, in bytes, without history; an estimate. */
  readonly bytes: number;
  /** The size of the files of its tenants. Missing if it has none or its group was not asked for. */
  readonly fileBytes?: number;
}
