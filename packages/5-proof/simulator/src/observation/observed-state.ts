import { type ConfState, Role } from '@flotilla/raft-core';
import { EMPTY_CONFIGURATION } from '@flotilla/raft-core/internal';
import type { LogBatch } from '@flotilla/storage';
import { CommittedLog } from './committed-log.js';
import { ConfigurationHistory } from './configuration-history.js';
import type { DiskImage } from './disk-image.js';
import { EntryLog } from './entry-log.js';
import { EntryRegister } from './entry-register.js';
import type { NodeEnd, NodeFigures } from './observation.js';

/** The observed state of one computer, its disk and its processes. */
export class ObservedComputer {
  readonly name: string;
  /** The number of the current or last process on this computer. 0 before the first start. */
  life = 0;
  isUp = false;
  /** How the last process ended, if one has. */
  ended: NodeEnd | undefined = undefined;
  /** The id of the node in its cluster, or 0 if none was observed. */
  nodeId = 0;
  /** Replicas that are open in the current process, by group. */
  readonly replicas: Map<number, ObservedReplica> = new Map();
  /** The durable contents of its disk, by group. */
  readonly disk: Map<number, DiskImage> = new Map();
  /** Batches handed to the log by the current process that are not known to be durable, in order. */
  inFlight: LogBatch[] = [];
  /** The durable contents and the in-flight batches just before the last recovery. */
  diskBefore: ReadonlyMap<number, DiskImage> = new Map();
  inFlightBefore: readonly LogBatch[] = [];
  /** The disk is an old copy, whose contents only the next recovery shows. @internal */
  isPutBack = false;
  /** The last polled status of the current process. */
  figures: NodeFigures | undefined = undefined;

  constructor(name: string) {
    this.name = name;
  }
}

/** Observations of all current and former replicas of a group. */
export class ObservedGroup {
  readonly id: number;
  /** All entries that were ever in a log. */
  readonly entries: EntryRegister = new EntryRegister();
  readonly committed: CommittedLog = new CommittedLog();
  readonly configurations: ConfigurationHistory = new ConfigurationHistory();
  /** Disk images by node id, including those of wiped disks and dropped replicas. */
  readonly disks: Map<number, DiskImage> = new Map();
  /** Replicas that are open, by name of their computer. */
  readonly replicas: Map<string, ObservedReplica> = new Map();
  /**
   * The number of initial membership entries, one per founder, or 0 if not observed. Founders apply them at once, and
   * other replicas one by one.
   */
  foundingEntries = 0;

  constructor(id: number) {
    this.id = id;
  }

  /** The newest configuration that any replica has applied; undefined before the first. */
  get configuration(): ConfState | undefined {
    return this.configurations.latest?.configuration;
  }
}

/** The replica that leads in the highest term. */
export function newestLeader(group: ObservedGroup): ObservedReplica | undefined {
  let newest: ObservedReplica | undefined;
  for (const replica of group.replicas.values()) {
    if (replica.isLeader && replica.term > (newest?.term ?? -1)) newest = replica;
  }
  return newest;
}

/**
 * The observed in-memory state of one replica. Reopening a replica creates a new instance. Only `ObservedCluster`
 * writes its fields.
 */
export class ObservedReplica {
  readonly computer: ObservedComputer;
  readonly group: ObservedGroup;
  /** The number of the process that holds the replica. */
  readonly life: number;
  nodeId: number;
  /** Whether the core has reported its initial state. Most fields are unset until then. */
  isStarted = false;
  /** Why the replica stopped, if it did. */
  stopped: Error | undefined = undefined;
  term = 0;
  /** `term` before the current observation. */
  previousTerm = 0;
  /** The candidate that it voted for in `term`; 0: none. */
  vote = 0;
  /** `vote` before the current observation. */
  previousVote = 0;
  role: Role = Role.Follower;
  /** 0: unknown. */
  leader = 0;
  commit = 0;
  /** `commit` before the current observation. */
  previousCommit = 0;
  /** The applied index, as the core knows it. */
  applied = 0;
  /** `applied` before the current observation. */
  previousApplied = 0;
  /** The highest index whose effects are visible. */
  watermark = 0;
  /** `watermark` before the current observation. */
  previousWatermark = 0;
  /** The index of the newest snapshot that it took, received or started from, or 0. */
  snapshotIndex = 0;
  configuration: ConfState = EMPTY_CONFIGURATION;
  readonly log: EntryLog = new EntryLog();
  /** Last index before the current observation. */
  previousLastIndex = 0;
  /** The index of the last command that its state machine applied, or of the snapshot that it restored. */
  machineIndex = 0;
  /** Its log was replaced by a snapshot that its state machine has not restored. */
  isRestoring = false;
  /** `machineIndex` before the current observation. */
  previousMachineIndex = 0;

  constructor(computer: ObservedComputer, group: ObservedGroup, life: number, nodeId: number) {
    this.computer = computer;
    this.group = group;
    this.life = life;
    this.nodeId = nodeId;
  }

  get isLeader(): boolean {
    return this.role === Role.Leader && this.stopped === undefined;
  }

  /** Such as `group 1 on n2 (node 2, life 1, leader of term 3)`. */
  toString(): string {
    const { computer, group, nodeId, life, role, term } = this;
    return `group ${group.id} on ${computer.name} (node ${nodeId}, life ${life}, ${ROLE_WORDS[role]} in term ${term})`;
  }
}

const ROLE_WORDS: Readonly<Record<Role, string>> = {
  [Role.Follower]: 'follower',
  [Role.Candidate]: 'candidate',
  [Role.Leader]: 'leader',
  [Role.PreCandidate]: 'pre-candidate',
};
