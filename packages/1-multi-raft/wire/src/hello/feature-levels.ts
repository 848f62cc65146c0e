/**
 * The cluster level that each feature needs: `node.mayUse(FeatureLevel.leases)`. A feature gets a row if the release
 * before it cannot read its entries, formats or requests, or would apply them differently. Released rows never change.
 */
export const FeatureLevel = {
  // Level 1 is release 0.1.0. Level 2 is release 0.2.0.
  leases: 2,
  /** Splits, moves of replicas, and the `placement` entries of the rebalancer. */
  rebalancing: 2,
  /** Group 0's leader plans a removal and logs its targets. */
  plannedRemovals: 2,
  /** Cancelling a drain, or changing its replacement. */
  drainChanges: 2,
  /** The request that asks a leader how far a learner has caught up. */
  catchUpRequests: 2,
  /** Nodes tell each other when their quota is full. */
  quotaReports: 2,

  // Level 3 is release 0.3.0.
  /** The log holds the group's time, so a lease keeps its deadline when the leader changes. */
  leaseDeadlines: 3,
  keyExpiry: 3,
  namedKeyspaces: 3,
  guardedWrites: 3,
  machineCalls: 3,
  /** Proposals and reads that one node passes on to the leader of a vShard. */
  forwardedRequests: 3,
  /** Token keys and revocations in group 0. */
  accessState: 3,
  repairs: 3,
  memoryReports: 3,
  replicationFactorChanges: 3,
  /** Changes of the members of a `RaftNode`. */
  standaloneMemberChanges: 3,

  // Level 4 is release 0.4.0.
  /** The log holds the changes that a call of a typed machine made, so replicas do not run the call. */
  machineChanges: 4,
  /** A delete of a range spares the reserved keys that it does not name. */
  reservedKeys: 4,
  /** Stalls and downtime count for keys that expire, and every command treats a key that is due as missing. */
  strictExpiry: 4,
  /** Replicas refuse a write that was admitted at a full quota, if it turns out to add data. */
  growthChecks: 4,
  /** The HTTP API finds the record of an `Idempotency-Key` in the group of its write, and can do without group 1. */
  recordsInEveryGroup: 4,

  // Level 5 is release 0.5.0.
  /** An instance of a machine keeps a trace of its timers that failed. */
  timerTraces: 5,
  /** A removed instance may leave timers behind, which its leader deletes in steps. */
  removalsInSteps: 5,
  /** The change of an instance that finds another state is answered with a reply, not with an error. */
  staleReplies: 5,
  /** The record of an `Idempotency-Key` that was sent in quotes is stored only under the key without them. */
  quotedIdempotencyKeys: 5,
  /** The SPIFFE ids of members, and revoked ones, in group 0. */
  spiffeIds: 5,
  /** Groups have generations of sessions, and a command that names one opens its own session. */
  sessionGenerations: 5,
  /** An instance of a machine has a mailbox, with its effects and messages, and the receipts of those that it got. */
  outboxes: 5,

  // Level 6 is release 0.6.0.
  /** Members ask each other about the effects that they run, and the refusal of a message keeps its code and cause. */
  outboxDetails: 6,
  /** A registered session may have a stamp, which its commands name. */
  sessionStamps: 6,
  /** Leaders hold back writes until a backup has found its moment, and group 0 has the time of the last backup. */
  exactBackups: 6,

  // Level 7 is release 0.7.0.
  /**
   * A stopped replica asks its peers for a snapshot, and nodes report such replicas and their speed to the rebalancer.
   */
  healing: 7,
  /**
   * Group 0 has the nodes that must not lead, and the replacements of nodes whose replicas leave one after the other.
   */
  cordons: 7,
  /** A server reads and watches many groups for one request. Its own level counts, which its hello names. */
  mergedRequests: 7,
  /** The id of an event of an HTTP watch may be a cursor with packed positions. */
  shortCursors: 7,
  /** A group is split between its named keyspaces, and the routing table says where they have gone. */
  keyspaceSplits: 7,
  /**
   * The entries of a SQLite group have seeds, digests of the changed rows, and migrations with their own transaction.
   */
  sqliteDigests: 7,
  /** The change of an instance also changes its index entries, and vShards record which indexes they keep. */
  indexes: 7,

  // Level 8 is release 0.8.0.
  /** The members of a SQLite group compare their copies, and rehearse writes for each other. */
  sqliteReports: 8,
  /** Nodes report the disk space of all their replicas, the snapshots that they receive, and the copies that fail. */
  copyReports: 8,
  /** Group 0 says whether moves are paused, and when a cordon ends. */
  maintenance: 8,
  /** Members tell the versions of an index apart by their entries, and keep several of them during a deploy. */
  indexVersions: 8,
  /** Servers read the pages of `list` and `find`, and a client's put to a machine's keys keeps searches whole. */
  listings: 8,
  /** Groups hold a file for each tenant, and their logs have joint envelopes. */
  tenants: 8,
  /** A patch may append to a string, and a string may have half of a surrogate pair. */
  streamedText: 8,
  /** An effect may call its own instance, and a `done` or `failed` that throws is kept as failed work. */
  callsOfEffects: 8,
  /** Servers ask each other to erase deleted data. Each one's own level counts. */
  erasure: 8,

  // Level 9 is release 0.9.0.
  /** A client's put to a machine's keys leaves the marks of its indexes, so that searches go on during an import. */
  importNotes: 9,
  /** The pages of tenants lack their runs of zeros, in snapshots and in backups. */
  packedPages: 9,
  /** The snapshot for a replica that is behind leaves out the tenants that it has. */
  partialSnapshots: 9,
  /** Named databases share a cluster with keys and machines, and a backup keeps their files as of its moment. */
  databases: 9,

  // Level 10 is release 0.10.0.
  /** Every leader's `cancel` finds a timer that is kept as failed work. */
  keptTimers: 10,
  /** The entry that restores a tenant from a backup also replaces its timers. */
  restoredTimers: 10,
  /** The release of a database comes with a digest of its code. The level of the member that asks for it counts. */
  codeDigests: 10,
  /** A snapshot of a group with files is sent while it is read, and ends with a mark. Its receiver's level counts. */
  streamedSnapshots: 10,
  /** A node reports the files of each replica apart from its log, and the rebalancer spreads their bytes. */
  fileReports: 10,
  /** A backup may ask for fingerprints of keys and hashes of pages, and for parts of both. */
  incrementalBackups: 10,

  // Level 11 is release 0.11.0.
  /** A release can be held or withdrawn. It comes with its name and its files for a member that has this level. */
  rollouts: 11,
  /** The timer of a `done` may have as many bytes of arguments as any call. */
  largeResults: 11,
  /** Automatic backups store the changed pairs of a range, in an index that release 0.10 cannot read. */
  backupPatches: 11,
} as const;

/** For the client, so that a page need not download the whole table. */
export const MERGED_REQUESTS_LEVEL: typeof FeatureLevel.mergedRequests = 7;
export const ROLLOUTS_LEVEL: typeof FeatureLevel.rollouts = 11;
