import { FlotillaError } from '@flotilla/errors';
import { Role } from '@flotilla/raft-core';
import type { GroupOptions } from '../group/group-core.js';
import type { GroupLog, LogBytes } from '../group/group-log.js';
import type { AppliedConfChange, GroupObserver, GroupTraceSink } from '../group/group-observer.js';
import type { LeaderChange } from '../group/group-status.js';
import { Group, type GroupOwner } from '../group/group.js';
import type { HostState } from '../group/quiescence.js';
import type { StateMachine } from '../state-machine.js';
import { Observers } from './observers.js';

/**
 * A group that this node holds, as its catalog lists it. What the log knows wins over `founders`, which only starts an
 * empty log.
 */
export interface GroupSpec {
  readonly group: number;
  /** As in the routing table. Frames of another incarnation are refused. */
  readonly incarnation: number;
  /**
   * The voters that the group is founded with, the same on all of them; they start with equal logs. Undefined: this
   * node joins an existing group, with an empty log and an empty configuration, and learns both from the leader.
   */
  readonly founders: readonly number[] | undefined;
}

/** The loop that drives the groups, as they see it. */
export interface GroupDriver {
  /** Why no group can be opened; undefined while the loop runs. */
  refusal(): FlotillaError | undefined;
  /** Why nothing may be proposed to any group; undefined while the disk has room. */
  proposalRefusal(): FlotillaError | undefined;
  /** Something waits for a turn. */
  wake(): void;
  /** Writes the hard state even if only its commit index has changed. */
  persistCommit(group: number): void;
  /** Drops what disk and snapshot store hold of the group; resolves when that is durable. */
  drop(group: Group): Promise<void>;
}

/** Options shared by all groups of a set. */
export type GroupDefaults = Pick<
  GroupOptions,
  'nodeId' | 'timing' | 'rules' | 'limits' | 'tickMs' | 'random' | 'now' | 'hosts' | 'mayVote'
>;

/**
 * The replicas of this node, as the loop sees them: which have work, which tick, which it leads with a learner. The
 * sets are kept as things change; nothing here scans all groups in a turn.
 */
export class GroupSet {
  readonly observers: Observers;
  readonly defaults: GroupDefaults;
  readonly #host: GroupOwner;
  readonly #trace: GroupTraceSink | undefined;
  readonly #groups = new Map<number, Group>();
  readonly #removing = new Set<number>();
  readonly #withLearners = new Set<Group>();
  readonly #ticking = new Set<Group>();
  readonly #logBytes: LogBytes = { total: 0 };
  #dirty: Group[] = [];
  #dirtyHead = 0;
  #driver: GroupDriver | undefined;

  constructor(
    defaults: GroupDefaults,
    observers: readonly GroupObserver[],
    addressOf: (node: number) => string | undefined,
    trace?: GroupTraceSink,
  ) {
    this.defaults = defaults;
    this.#trace = trace;
    const own: GroupObserver = {
      leaderChanged: (change) => this.#leaderChanged(change),
      confChangeApplied: (change) => this.#confChangeApplied(change),
      groupStopped: (id) => this.#stopped(id),
    };
    this.observers = new Observers([own, ...observers]);
    this.#host = {
      wake: (group) => this.#wake(group),
      quiescenceChanged: (group) => this.#quiescenceChanged(group),
      addressOf,
      proposalRefusal: () => this.#driver?.proposalRefusal(),
      nodeLogBytes: () => this.#logBytes.total,
      persistCommit: (group) => this.#driver?.persistCommit(group),
      observer: this.observers,
    };
  }

  get size(): number {
    return this.#groups.size;
  }

  /** Bytes that the logs of all groups hold in memory. */
  get logBytes(): number {
    return this.#logBytes.total;
  }

  /** Ids of the groups held, ascending. */
  ids(): number[] {
    return [...this.#groups.keys()].sort((a, b) => a - b);
  }

  get(id: number): Group | undefined {
    return this.#groups.get(id);
  }

  /** All replicas, in the order in which they were opened. */
  all(): Iterable<Group> {
    return this.#groups.values();
  }

  /** Gives the groups the loop that drives them. */
  attach(driver: GroupDriver): void {
    this.#driver = driver;
  }

  get driver(): GroupDriver | undefined {
    return this.#driver;
  }

  /** Whether a former replica of the group is being dropped from the disk. */
  isRemoving(id: number): boolean {
    return this.#removing.has(id);
  }

  /** Opens a replica over a recovered or an empty log; `machine` is in the state of the log's snapshot. */
  open(spec: GroupSpec, log: GroupLog, machine: StateMachine): Group {
    const trace = this.#trace;
    const group = new Group(
      {
        ...this.defaults,
        group: spec.group,
        incarnation: spec.incarnation,
        founders: spec.founders,
        log,
        machine,
        trace: trace === undefined ? undefined : (event) => trace(spec.group, event),
      },
      this.#host,
    );
    this.#groups.set(spec.group, group);
    log.countInto(this.#logBytes);
    this.#ticking.add(group);
    this.#wake(group);
    this.observers.groupAdded(spec.group);
    return group;
  }

  /** Closes a replica, and leaves its data on the disk. Undefined: it was not open. */
  close(id: number): Group | undefined {
    const group = this.#groups.get(id);
    if (group === undefined) return undefined;
    this.#groups.delete(id);
    group.log.countInto(undefined);
    this.#withLearners.delete(group);
    this.#ticking.delete(group);
    group.close('removed');
    this.observers.groupRemoved(id);
    return group;
  }

  /** Closes a replica and drops it from the disk; resolves when the disk has it. */
  async remove(id: number): Promise<void> {
    const group = this.close(id);
    if (group === undefined) return;
    this.#removing.add(id);
    try {
      await this.#driver?.drop(group);
    } finally {
      this.#removing.delete(id);
    }
  }

  /** Groups with work. */
  get dirtyCount(): number {
    return this.#dirty.length - this.#dirtyHead;
  }

  /** Takes the group off that has had work for longest. */
  nextDirty(): Group | undefined {
    const group = this.#dirty[this.#dirtyHead];
    if (group === undefined) return undefined;
    this.#dirtyHead++;
    if (this.#dirtyHead === this.#dirty.length) {
      this.#dirty = [];
      this.#dirtyHead = 0;
    }
    group.dirty = false;
    return group;
  }

  /** Whether any group has work. */
  get hasDirty(): boolean {
    return this.dirtyCount > 0;
  }

  /** Groups whose clock runs. */
  get tickingCount(): number {
    return this.#ticking.size;
  }

  /** One tick for every group whose clock runs. */
  tick(): void {
    for (const group of this.#ticking) group.tick();
  }

  /** Tells all groups of a change in the liveness of another node. */
  hostChanged(node: number, state: HostState): void {
    for (const group of this.#groups.values()) group.hostChanged(node, state);
  }

  /** Led groups with a learner. */
  get withLearners(): ReadonlySet<Group> {
    return this.#withLearners;
  }

  /** The loop stops and fails all pending requests, with `error` if the disk is the cause. */
  shutdown(error: FlotillaError | undefined): void {
    for (const group of this.#groups.values()) group.close('shutdown', error);
    this.#ticking.clear();
    this.#withLearners.clear();
    this.#dirty = [];
    this.#dirtyHead = 0;
  }

  #wake(group: Group): void {
    if (group.dirty) return;
    group.dirty = true;
    this.#dirty.push(group);
    if (this.dirtyCount === 1) this.#driver?.wake();
  }

  #quiescenceChanged(group: Group): void {
    if (group.isQuiescent) this.#ticking.delete(group);
    else this.#ticking.add(group);
  }

  #leaderChanged(change: LeaderChange): void {
    const group = this.#groups.get(change.group);
    if (group !== undefined) this.#noteLearners(group, change.role === Role.Leader);
  }

  #confChangeApplied(change: AppliedConfChange): void {
    const group = this.#groups.get(change.group);
    if (group !== undefined) this.#noteLearners(group, group.isLeader);
  }

  #noteLearners(group: Group, leads: boolean): void {
    if (leads && group.confState.learners.length > 0) this.#withLearners.add(group);
    else this.#withLearners.delete(group);
  }

  #stopped(id: number): void {
    const group = this.#groups.get(id);
    if (group === undefined) return;
    this.#withLearners.delete(group);
    this.#ticking.delete(group);
  }
}
