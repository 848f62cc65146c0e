import { type FlotillaError, invariant } from '@flotilla/errors';
import type { AppliedWatermark } from '../group/applied-watermark.js';
import type { GroupOptions } from '../group/group-core.js';
import type { GroupLog, LogBytes } from '../group/group-log.js';
import type { GroupObserver, GroupTraceSink } from '../group/group-observer.js';
import { Group, type GroupOwner } from '../group/group.js';
import type { StateMachine } from '../state-machine.js';
import { Observers } from './observers.js';

/** How to open a replica. `founders` is used only if the log is empty. */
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

/** The groups' interface to the loop that drives them. */
export interface GroupDriver {
  /** The error for opening a group; undefined while the loop runs. */
  refusal(): FlotillaError | undefined;
  /** The error for all proposals while the disk is full; undefined while the disk has room. */
  proposalRefusal(): FlotillaError | undefined;
  /** Schedules a turn. */
  wake(): void;
  /** Writes the hard state even if only its commit index has changed. */
  persistCommit(group: number): void;
  /** A replica was opened with an empty log and a new state machine. */
  added?(group: Group): void;
  /** A replica is about to leave the catalog. Never rejects. */
  leaving?(group: number): Promise<void>;
  /** Deletes the group's log and snapshots; resolves when that is durable. */
  drop(group: Group): Promise<void>;
}

/** Options shared by all groups of a set. */
export type GroupDefaults = Pick<
  GroupOptions,
  'nodeId' | 'timing' | 'rules' | 'limits' | 'tickMs' | 'random' | 'now' | 'hosts' | 'mayVote'
>;

/**
 * The replicas of this node, with the subsets that the loop needs: groups with work, ticking groups, and led groups
 * with a learner. The subsets are updated incrementally, so a turn never scans all groups.
 */
export class GroupSet {
  readonly observers: Observers;
  readonly defaults: GroupDefaults;
  /** Set by the loop that drives the groups. */
  driver: GroupDriver | undefined;
  readonly #host: GroupOwner;
  readonly #trace: GroupTraceSink | undefined;
  readonly #groups = new Map<number, Group>();
  readonly #removing = new Set<number>();
  readonly #withLearners = new Set<Group>();
  readonly #ticking = new Set<Group>();
  readonly #logBytes: LogBytes = { total: 0 };
  #dirty: Group[] = [];
  #dirtyHead = 0;

  constructor(
    defaults: GroupDefaults,
    observers: readonly GroupObserver[],
    addressOf: (node: number) => string | undefined,
    trace?: GroupTraceSink,
  ) {
    this.defaults = defaults;
    this.#trace = trace;
    const own: GroupObserver = {
      leaderChanged: ({ group }) => this.#trackLearners(group),
      confChangeApplied: ({ group }) => this.#trackLearners(group),
      groupStopped: (id) => this.#stopped(id),
    };
    this.observers = new Observers([own, ...observers]);
    this.#host = {
      wake: (group) => this.#wake(group),
      quiescenceChanged: (group) => this.#quiescenceChanged(group),
      addressOf,
      proposalRefusal: () => this.driver?.proposalRefusal(),
      nodeLogBytes: () => this.#logBytes.total,
      persistCommit: (group) => this.driver?.persistCommit(group),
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

  get(id: number): Group | undefined {
    return this.#groups.get(id);
  }

  /** All replicas, in the order in which they were opened. */
  all(): Iterable<Group> {
    return this.#groups.values();
  }

  /** Whether a former replica of the group is being dropped from the disk. */
  isRemoving(id: number): boolean {
    return this.#removing.has(id);
  }

  /** Opens a replica over a recovered or an empty log; `machine` is in the state of the log's snapshot. */
  open(spec: GroupSpec, log: GroupLog, machine: StateMachine): Group {
    const group = this.#create(spec, log, machine, undefined);
    this.observers.groupAdded(spec.group);
    return group;
  }

  /** Puts a running replica in the place of a stopped one. `machine` is in the state at the watermark of that one. */
  reopen(stopped: Group, log: GroupLog, machine: StateMachine, source: 'own' | 'peer'): Group {
    const { id, incarnation, founders, watermark } = stopped;
    invariant(this.#groups.get(id) === stopped && stopped.hasFailedState, 'only a stopped replica is reopened');
    stopped.log.countInto(undefined);
    const group = this.#create({ group: id, incarnation, founders }, log, machine, watermark);
    this.observers.groupReopened(id, source);
    if (watermark.index > 0) this.observers.appliedTo(id, watermark.index);
    return group;
  }

  #create(spec: GroupSpec, log: GroupLog, machine: StateMachine, watermark: AppliedWatermark | undefined): Group {
    const trace = this.#trace;
    const group = new Group(
      {
        ...this.defaults,
        group: spec.group,
        incarnation: spec.incarnation,
        founders: spec.founders,
        log,
        machine,
        watermark,
        trace: trace === undefined ? undefined : (event) => trace(spec.group, event),
      },
      this.#host,
    );
    this.#groups.set(spec.group, group);
    log.countInto(this.#logBytes);
    this.#ticking.add(group);
    this.#wake(group);
    return group;
  }

  /** Closes a replica, and leaves its data on the disk. Returns undefined if it was not open. */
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

  /** Closes a replica and drops it from the disk; resolves when the removal is durable. */
  async remove(id: number): Promise<void> {
    const group = this.close(id);
    if (group === undefined) return;
    this.#removing.add(id);
    try {
      await this.driver?.drop(group);
    } finally {
      this.#removing.delete(id);
    }
  }

  /** The number of groups with work. */
  get dirtyCount(): number {
    return this.#dirty.length - this.#dirtyHead;
  }

  /** Dequeues the group that has had work for the longest time. */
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

  /** The number of groups that are not quiescent. */
  get tickingCount(): number {
    return this.#ticking.size;
  }

  /** Ticks every group that is not quiescent. */
  tick(): void {
    for (const group of this.#ticking) group.tick();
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
    if (this.dirtyCount === 1) this.driver?.wake();
  }

  #quiescenceChanged(group: Group): void {
    if (group.isQuiescent) this.#ticking.delete(group);
    else this.#ticking.add(group);
  }

  #trackLearners(id: number): void {
    const group = this.#groups.get(id);
    if (group === undefined) return;
    if (group.isLeader && group.confState.learners.length > 0) this.#withLearners.add(group);
    else this.#withLearners.delete(group);
  }

  #stopped(id: number): void {
    const group = this.#groups.get(id);
    if (group === undefined) return;
    this.#withLearners.delete(group);
    this.#ticking.delete(group);
  }
}
