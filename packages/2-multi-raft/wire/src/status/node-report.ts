/** One group as a node sees it. */
export interface GroupReport {
  readonly group: number;
  /** `follower`, `pre-candidate`, `candidate`, `leader` or `learner`. */
  readonly role: string;
  /** 0: unknown. */
  readonly leader: number;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** Entries that are known to be committed and not applied there yet. */
  readonly lag: number;
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly voters: readonly number[];
  readonly learners: readonly number[];
  readonly vshardCount: number;
  readonly incarnation: number;
  readonly quiescent: boolean;
  /** Why the group stopped; null while it runs. */
  readonly stopped: string | null;
  /** Linearizable reads that this replica was asked for since it was opened. */
  readonly readsTotal?: number | undefined;
  /** Whether this replica has yet to catch up after the start of its node. */
  readonly catchingUp?: boolean | undefined;
  /** Whether its state machine has not returned from a call for a long time. */
  readonly stuck?: boolean | undefined;
  /** The voters that are behind. Only a leader reports them. */
  readonly trailing?: readonly TrailingVoterReport[] | undefined;
  /** Why a snapshot of the group has found no space on this node's disk. */
  readonly spaceShortage?: string | undefined;
}

/** A voter that still lacks an entry that was committed two election timeouts ago, as its leader sees it. */
export interface TrailingVoterReport {
  readonly node: number;
  /** Committed entries that it has not acknowledged. */
  readonly entries: number;
  /** The size of the log that it has not acknowledged; null if it needs a snapshot. */
  readonly bytes: number | null;
}

/** A group that the reporting node does not hold, as the node last heard of it. */
export type OtherGroupReport = Pick<GroupReport, 'group' | 'leader' | 'voters' | 'learners' | 'vshardCount'>;

/** A group whose voters are not yet those that group 0 has chosen for it. */
export interface MoveReport {
  readonly group: number;
  /** Voters that leave the group. */
  readonly from: readonly number[];
  /** Nodes that do not vote yet, and will. */
  readonly to: readonly number[];
  /** `starting`: a new node is not a learner yet. `copying`: the new nodes catch up. `leaving`: the old ones go. */
  readonly phase: 'starting' | 'copying' | 'leaving';
}

/** Another node as the reporting node sees it. */
export interface PeerReport {
  readonly id: number;
  readonly name: string;
  readonly addresses: readonly string[];
  /** State in the topology: joining, active, draining, decommissioned or learner. */
  readonly state: string;
  readonly connected: boolean;
  /** Whether its heartbeats arrive: a frozen node stays connected for a while. */
  readonly alive?: boolean | undefined;
  /** Whether it has said that its memory quota is used up. */
  readonly quotaExceeded?: boolean | undefined;
  /** The measured round trip, in ms; null without a connection. */
  readonly roundTripMs?: number | null | undefined;
  /** Bytes that wait for the link to it, or are on their way; null without a connection. */
  readonly backlogBytes?: number | null | undefined;
  /** Address of the connection; null without one. */
  readonly address: string | null;
  /** Why the last connection ended or could not be made; null while connected. */
  readonly error: string | null;
}

/** The status of a node as JSON. It is available without a leader. */
export interface NodeReport {
  /** 0 until the node has an id. */
  readonly id: number;
  readonly name: string;
  /** 16 hexadecimal digits, created with the data folder. */
  readonly incarnation: string;
  /** 32 hexadecimal digits; null until the node belongs to a cluster. */
  readonly clusterId: string | null;
  readonly addresses: readonly string[];
  /** Such as `zone=a`. */
  readonly labels?: readonly string[] | undefined;
  /** The labels of the nodes that should lead, best first. Missing if the node has no preference. */
  readonly leaderPreference?: readonly string[] | undefined;
  readonly lifecycle: string;
  /**
   * As text: what a node without a cluster waits for, the attempt of a join, the size of a ready cluster, or why it
   * failed.
   */
  readonly lifecycleDetail: string;
  /** Why the node cannot write to its disk; null while it can. */
  readonly storageProblem?: string | null | undefined;
  /** Cluster epoch: the number of times that group 0 got a leader. */
  readonly epoch: number;
  /** Increases at each start of the node. */
  readonly hostEpoch: number;
  /** Index in group 0's log that topology and routing reflect. */
  readonly metadataIndex: number;
  readonly topologyVersion: number;
  readonly routingVersion: number;
  readonly replicationFactor: number;
  /** Formats that earlier releases cannot read are written only from a certain cluster level. */
  readonly clusterLevel?: number | undefined;
  /**
   * Nodes that keep the cluster from the next level, as this node sees it: they are not connected, or run an earlier
   * release.
   */
  readonly levelHeldBackBy?: readonly number[] | undefined;
  /** Whether an operator has paused all moves. */
  readonly movesPaused?: boolean | undefined;
  /** The disk space of its log, its snapshots and the folders of its machines. */
  readonly diskBytes?: number | undefined;
  /**
   * The nodes that must not lead. `reason` is `operator`, `slow-disk` or `freezes`. A cordon with a duration has its
   * end, in ms since 1970.
   */
  readonly cordons?:
    | readonly { readonly node: number; readonly reason: string; readonly untilMs?: number }[]
    | undefined;
  /**
   * How long a node may be away before its replicas are replaced, if this node leads group 0 (ms); 0: they never are.
   */
  readonly replaceDeadAfterMs?: number | undefined;
  readonly groups: readonly GroupReport[];
  readonly peers: readonly PeerReport[];
  readonly otherGroups?: readonly OtherGroupReport[] | undefined;
  /** Moves in the whole cluster, as of `metadataIndex`. */
  readonly moves?: readonly MoveReport[] | undefined;
  /** Replicas that do not catch up, or were given up lately. From group 0's leader, like the next. */
  readonly stuckReplicas?:
    | readonly {
        readonly group: number;
        readonly node: number;
        /** The time since its last progress, in ms. */
        readonly forMs: number;
        readonly error: string;
        /** If it was given up: when the node may get the group again, in ms. Otherwise null. */
        readonly retryInMs: number | null;
      }[]
    | undefined;
  /** Servers that get no replicas for balance. `reason` is `failed-replicas` or `outages`. */
  readonly probations?:
    | readonly { readonly node: number; readonly reason: string; readonly endsInMs: number }[]
    | undefined;
  /** Removals that cannot end, each with a sentence that says why. From group 0's leader. */
  readonly blockedRemovals?: readonly { readonly node: number; readonly reason: string }[] | undefined;
  /** Moves that have made no progress for `forMs`, and what they wait for. From group 0's leader. */
  readonly stalledMoves?:
    | readonly { readonly group: number; readonly forMs: number; readonly reason: string }[]
    | undefined;
  /** Members that have no space for `groups`, which lack a replica, or for any. From group 0's leader. */
  readonly membersWithoutSpace?:
    | readonly { readonly node: number; readonly groups: readonly number[]; readonly reason: string }[]
    | undefined;
  /** Splits that have begun and not ended. */
  readonly splits?: readonly { readonly group: number; readonly child: number }[] | undefined;
  /** This node's copies of the data that leaves a group on disk. Its voters make them before the split begins. */
  readonly splitCopies?:
    | readonly {
        readonly group: number;
        readonly child: number;
        /** `ready`: it follows the changes, and waits for the other voters. `founding`: it becomes the new group. */
        readonly step: 'copying' | 'ready' | 'founding';
        readonly copiedBytes: number;
        /** An estimate; 0 if it is unknown. */
        readonly totalBytes: number;
      }[]
    | undefined;
  /** Splits on disk that this node has prepared lately and that did not begin, each with its error. */
  readonly splitRefusals?:
    | readonly { readonly group: number; readonly code: string; readonly reason: string }[]
    | undefined;
  /** Its replicas that fail to delete the data that a split has moved. */
  readonly splitLeftovers?:
    | readonly { readonly group: number; readonly code: string; readonly reason: string }[]
    | undefined;
}
