import type { LeaderChange, ReadSink } from '@flotilla/cluster';
import type { FlotillaError } from '@flotilla/errors';
import type { Runtime, Timer } from '@flotilla/runtime';
import { checkRange } from '../protocol/command-check.js';
import type { WatchMessage } from '../protocol/client-frame.js';
import { checkKeyspace, SHARDED_KEYSPACE } from '../protocol/keyspace.js';
import { vshardOfRange } from '../protocol/vshard-of-command.js';
import type { KvGroups } from '../state-machine/kv-groups.js';
import type { Watcher } from '../watch/watch-hub.js';
import type { EndpointLimits } from './endpoint-context.js';
import type { FullNode } from './endpoint-node.js';
import { GroupWatches, type GroupWatchSink } from './group-watches.js';
import type { HistoryReaders } from './history-readers.js';
import type { LeaderCache } from './leader-cache.js';
import { checkOwner, diskStuck, withCause, groupNotFound, notLeader } from './refusals.js';
import { SlotTable } from './pending-requests.js';

/** Receives the events of one watch. */
export interface WatchRequester extends GroupWatchSink {
  /** The watch was cancelled before it started. */
  readonly cancelled: boolean;
  /** The watch has started. Its first event has at least this revision. */
  started(watcher: Watcher, nextRevision: number): void;
}

interface StartingWatch {
  readonly message: WatchMessage;
  readonly requester: WatchRequester;
}

/** Interval between checks for a stuck disk, in ms. Two failed checks in a row end the watches. */
const DISK_CHECK_MS = 1_000;

export interface WatchesOptions {
  readonly node: FullNode;
  readonly groups: KvGroups;
  readonly leaders: LeaderCache;
  readonly readers: HistoryReaders;
  readonly runtime: Runtime;
  readonly limits: EndpointLimits;
}

/**
 * Starts and ends watches on any replica. A watch starts after a read index, so "from now" means after all acknowledged
 * writes. It ends if the group leaves this node or stays leaderless, and the client resumes elsewhere.
 */
export class Watches implements ReadSink {
  readonly #options: WatchesOptions;
  readonly #groups = new Map<number, GroupWatches>();
  readonly #starting = new SlotTable<StartingWatch>();
  /** Groups with watches and without a leader. */
  readonly #leaderless = new Map<number, Timer>();
  #diskTimer: Timer | undefined;

  constructor(options: WatchesOptions) {
    this.#options = options;
  }

  /** The number of watches of a group. */
  count(group: number): number {
    return this.#groups.get(group)?.size ?? 0;
  }

  /** Starts a watch. The requester gets its events and errors. */
  begin(message: WatchMessage, requester: WatchRequester): void {
    const { node } = this.#options;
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
    const slot = this.#starting.put({ message, requester });
    if (this.#needsNoQuorum(message)) this.ready(slot);
    else node.submitRead(group, this, slot);
  }

  /** A watch with a start revision needs no read index. A leader that has lost its quorum steps down, which ends its watches. */
  #needsNoQuorum({ group, startRevision }: WatchMessage): boolean {
    const { groups, leaders } = this.#options;
    const revision = groups.machine(group)?.store.revision ?? 0;
    return startRevision > 0 && startRevision <= revision + 1 && leaders.leads(group);
  }

  ready(slot: number): void {
    const starting = this.#starting.take(slot);
    if (starting === undefined || starting.requester.cancelled) return;
    const { message, requester } = starting;
    try {
      const machine = this.#options.groups.machine(message.group);
      if (machine === undefined) throw groupNotFound(message.group);
      const watches = this.#watchesOf(message.group);
      const watcher = watches.add(message, requester);
      if (watcher.state === 'behind') this.#options.readers.read(message.group, watcher.minRevision);
      requester.started(watcher, watcher.minRevision);
    } catch (error) {
      requester.ended(error as FlotillaError);
    }
  }

  failed(slot: number, error: FlotillaError): void {
    const starting = this.#starting.take(slot);
    if (starting !== undefined && !starting.requester.cancelled) {
      starting.requester.ended(withCause(this.#options.node, error));
    }
  }

  #watchesOf(group: number): GroupWatches {
    const { groups, runtime, limits } = this.#options;
    const present = this.#groups.get(group);
    if (present !== undefined) return present;
    const machine = groups.machine(group);
    if (machine === undefined) throw groupNotFound(group);
    const watches = new GroupWatches(machine, runtime, limits.watchStepEvents);
    this.#groups.set(group, watches);
    this.#checkDisk(false);
    return watches;
  }

  /** A replica that cannot write applies nothing, and its watches would be silent for ever. */
  #checkDisk(wasStuck: boolean): void {
    const { runtime, node } = this.#options;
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
    const watches = this.#groups.get(group);
    if (watches === undefined) return;
    watches.remove(watcher);
    this.#options.readers.read(group, Infinity);
    if (watches.size > 0) return;
    watches.end(groupNotFound(group));
    this.#groups.delete(group);
  }

  /** Resumes a watch that was paused by backpressure. */
  resume(group: number, watcher: Watcher, requester: WatchRequester): void {
    if (watcher.state === 'paused') this.#options.readers.read(group, watcher.through + 1);
    this.#groups.get(group)?.resume(watcher, requester);
  }

  /** The revision up to which a watch has all events; undefined if it lags. */
  progress(group: number, watcher: Watcher): number | undefined {
    return this.#groups.get(group)?.progress(watcher);
  }

  /** Schedules the end of a group's watches while it has no leader. */
  leaderChanged(change: LeaderChange): void {
    const { runtime, limits, node } = this.#options;
    const { group, leader } = change;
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
