import type { LeaderChange } from '@flotilla/cluster';
import type { FlotillaError } from '@flotilla/errors';
import {
  checkKeyspace,
  checkRange,
  reservedKindOf,
  SHARDED_KEYSPACE,
  vshardOfRange,
  type WatchMessage,
} from '@flotilla/protocol/internal';
import type { Timer } from '@flotilla/runtime';
import type { Watcher } from '../watch/watch-hub.js';
import { WatchIndex } from '../watch/watch-index.js';
import type { EndpointContext } from './endpoint-context.js';
import { GroupWatches, type GroupWatchSink, type Sleeper } from './group-watches.js';
import { checkOwner, diskStuck, withCause, groupNotFound, notLeader } from './refusals.js';

/** Receives the events of one watch. */
export interface WatchRequester extends GroupWatchSink {
  /** The watch was cancelled before it started. */
  readonly cancelled: boolean;
  /** The watch has started. Its first event has at least this revision. */
  started(watcher: Watcher, nextRevision: number): void;
}

/** Interval between checks for a stuck disk, in ms. Two failed checks in a row end the watches. */
const DISK_CHECK_MS = 1_000;

/**
 * Starts and ends watches on any replica. A watch starts after a read index, so "from now" means after all acknowledged
 * writes. It ends if the group leaves this node or stays leaderless, and the client resumes elsewhere.
 */
export class Watches {
  /** The merged watches, by their ranges. */
  readonly sleepers: WatchIndex<Sleeper> = new WatchIndex();
  readonly #context: EndpointContext;
  readonly #groups = new Map<number, GroupWatches>();
  /** Groups with watches and without a leader. */
  readonly #leaderless = new Map<number, Timer>();
  #diskTimer: Timer | undefined;

  constructor(context: EndpointContext) {
    this.#context = context;
  }

  /** The number of watches of a group. */
  count(group: number): number {
    return this.#groups.get(group)?.size ?? 0;
  }

  /** Starts a watch. The requester gets its events and errors. */
  begin(message: WatchMessage, requester: WatchRequester): void {
    const { node } = this.#context;
    const { group, keyspace, range } = message;
    try {
      if (node.isDiskStuck) throw diskStuck();
      checkKeyspace(keyspace);
      checkRange(range);
      checkOwner(node, group, keyspace, keyspace === SHARDED_KEYSPACE ? vshardOfRange(range) : undefined);
    } catch (error) {
      requester.ended(error as FlotillaError);
      return;
    }
    const ready = (): void => this.#start(message, requester);
    const failed = (_slot: number, error: FlotillaError): void => {
      if (!requester.cancelled) requester.ended(withCause(node, error));
    };
    if (this.#needsNoQuorum(message)) ready();
    else node.submitRead(group, { ready, failed }, 0);
  }

  /**
   * A watch with a start revision needs no read index. A leader that has lost its quorum steps down, which ends its
   * watches.
   */
  #needsNoQuorum({ group, startRevision }: WatchMessage): boolean {
    const { groups, leaders } = this.#context;
    const revision = groups.machine(group)?.store.revision ?? 0;
    return startRevision > 0 && startRevision <= revision + 1 && leaders.leads(group);
  }

  #start(message: WatchMessage, requester: WatchRequester): void {
    if (requester.cancelled) return;
    try {
      const watcher = this.#watchesOf(message.group).add(message, requester);
      // A lock's watch begins a little behind, and needs no history. It must not keep a full quota from being freed.
      if (watcher.state === 'behind' && reservedKindOf(message.keyspace, message.range.key) !== 'lock')
        this.#context.readers.read(message.group, watcher.minRevision);
      requester.started(watcher, watcher.minRevision);
    } catch (error) {
      requester.ended(error as FlotillaError);
    }
  }

  #watchesOf(group: number): GroupWatches {
    const { groups, runtime, limits } = this.#context;
    const machine = groups.machine(group);
    if (machine === undefined) throw groupNotFound(group);
    const present = this.#groups.get(group);
    if (present !== undefined) return present;
    const watches = new GroupWatches(group, machine, {
      runtime,
      stepEvents: limits.watchStepEvents,
      sleepers: this.sleepers,
    });
    this.#groups.set(group, watches);
    this.#checkDisk(false);
    return watches;
  }

  /** A replica that cannot write applies nothing, and its watches would be silent for ever. */
  #checkDisk(wasStuck: boolean): void {
    const { runtime, node } = this.#context;
    if (this.#diskTimer !== undefined || this.#groups.size === 0) return;
    this.#diskTimer = runtime.setTimer(DISK_CHECK_MS, () => {
      this.#diskTimer = undefined;
      const isStuck = node.isDiskStuck;
      if (isStuck && wasStuck) this.endAll(diskStuck());
      else this.#checkDisk(isStuck);
    });
  }

  /** Cancels a watch. */
  end(group: number, watcher: Watcher): void {
    this.#groups.get(group)?.remove(watcher);
    this.#left(group);
  }

  /** See `GroupWatches.sleep`. */
  sleep(group: number, watcher: Watcher, sleeper: Sleeper): boolean {
    return this.#groups.get(group)?.sleep(watcher, sleeper) === true;
  }

  wake(group: number, sleeper: Sleeper): void {
    this.#groups.get(group)?.wake(sleeper);
  }

  /** Cancels a watch that is asleep. */
  forget(group: number, sleeper: Sleeper): void {
    this.#groups.get(group)?.forget(sleeper);
    this.#left(group);
  }

  /** The revision of a group that has watches. Those that are asleep have all events up to it. */
  revisionOf(group: number): number {
    return this.#groups.get(group)?.hub.revision ?? 0;
  }

  #left(group: number): void {
    const watches = this.#groups.get(group);
    if (watches === undefined) return;
    this.#context.readers.read(group, Infinity);
    if (watches.size > 0) return;
    watches.end(groupNotFound(group));
    this.#groups.delete(group);
  }

  /** Resumes a watch that was paused by backpressure. */
  resume(group: number, watcher: Watcher, requester: WatchRequester): void {
    if (watcher.state === 'paused') this.#context.readers.read(group, watcher.through + 1);
    this.#groups.get(group)?.resume(watcher, requester);
  }

  /** The revision up to which a watch has all events; undefined if it lags. */
  progress(group: number, watcher: Watcher): number | undefined {
    return this.#groups.get(group)?.hub.progress(watcher);
  }

  /** Schedules the end of a group's watches while it has no leader. */
  leaderChanged({ group, leader }: LeaderChange): void {
    const { runtime, limits, node } = this.#context;
    if (leader !== 0) {
      this.#leaderless.get(group)?.cancel();
      this.#leaderless.delete(group);
    } else if (this.#groups.has(group) && !this.#leaderless.has(group)) {
      const timer = runtime.setTimer(limits.leaderlessMs, () => {
        this.#leaderless.delete(group);
        this.endGroup(group, withCause(node, notLeader(group, node.leaderHint(group))));
      });
      this.#leaderless.set(group, timer);
    }
  }

  /** Ends all watches of a group. */
  endGroup(group: number, error: FlotillaError): void {
    this.#leaderless.get(group)?.cancel();
    this.#leaderless.delete(group);
    const watches = this.#groups.get(group);
    this.#groups.delete(group);
    watches?.end(error);
  }

  endAll(error: FlotillaError): void {
    for (const group of this.#groups.keys()) this.endGroup(group, error);
  }
}
