import type { LeaderChange, ReadSink } from '@flotilla/cluster';
import type { FlotillaError } from '@flotilla/errors';
import type { Runtime, Timer } from '@flotilla/runtime';
import { checkRange } from '../protocol/command-check.js';
import type { WatchMessage } from '../protocol/client-frame.js';
import { checkKeyspace, SHARDED_KEYSPACE } from '../protocol/keyspace.js';
import { vshardOfRange } from '../protocol/vshard-of-command.js';
import type { KvGroups } from '../state-machine/kv-groups.js';
import type { Watcher } from '../watch/watch-hub.js';
import type { EndpointLimits } from './endpoint-limits.js';
import type { FullNode } from './endpoint-node.js';
import { GroupWatches, type GroupWatchSink } from './group-watches.js';
import type { HistoryReaders } from './history-readers.js';
import type { Leadership } from './leader-cache.js';
import { checkOwner, diskStuck, explained, groupNotFound, notLeader } from './refusals.js';
import { SlotTable } from './pending-requests.js';

/** Where the events of one watch go. */
export interface WatchRequester extends GroupWatchSink {
  /** The watch was cancelled before it started. */
  readonly given: boolean;
  /** The watch began: its first event has at least this revision. */
  started(watcher: Watcher, nextRevision: number): void;
}

interface Beginning {
  readonly message: WatchMessage;
  readonly requester: WatchRequester;
}

/** Interval between checks for a stuck disk, in ms. Two failed checks in a row end the watches. */
const DISK_LOOK_MS = 1_000;

/** Options for watches. */
export interface WatchesOptions {
  readonly node: FullNode;
  readonly groups: KvGroups;
  readonly leadership: Leadership;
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
  readonly #beginning = new SlotTable<Beginning>();
  /** Groups with watches and without a leader. */
  readonly #leaderless = new Map<number, Timer>();
  #diskLook: Timer | undefined;

  constructor(options: WatchesOptions) {
    this.#options = options;
  }

  /** Watches of a group. */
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
    const slot = this.#beginning.put({ message, requester });
    if (this.#needsNoQuorum(message)) this.ready(slot);
    else node.submitRead(group, this, slot);
  }

  /** A given start makes "now" irrelevant. A leader that has lost its quorum steps down, which ends its watches. */
  #needsNoQuorum({ group, startRevision }: WatchMessage): boolean {
    const { groups, leadership } = this.#options;
    const revision = groups.machine(group)?.store.revision ?? 0;
    return startRevision > 0 && startRevision <= revision + 1 && leadership.leads(group);
  }

  ready(slot: number): void {
    const beginning = this.#beginning.take(slot);
    if (beginning === undefined || beginning.requester.given) return;
    const { message, requester } = beginning;
    try {
      const machine = this.#options.groups.machine(message.group);
      if (machine === undefined) throw groupNotFound(message.group);
      const watches = this.#ofGroup(message.group);
      const watcher = watches.add(message, requester);
      if (watcher.state === 'behind') this.#options.readers.read(message.group, watcher.minRevision);
      requester.started(watcher, watcher.minRevision);
    } catch (error) {
      requester.ended(error as FlotillaError);
    }
  }

  failed(slot: number, error: FlotillaError): void {
    const beginning = this.#beginning.take(slot);
    if (beginning !== undefined && !beginning.requester.given) {
      beginning.requester.ended(explained(this.#options.node, error));
    }
  }

  #ofGroup(group: number): GroupWatches {
    const { groups, runtime, limits } = this.#options;
    const present = this.#groups.get(group);
    if (present !== undefined) return present;
    const machine = groups.machine(group);
    if (machine === undefined) throw groupNotFound(group);
    const watches = new GroupWatches(machine, runtime, limits.watchStepEvents);
    this.#groups.set(group, watches);
    this.#lookAtDisk(false);
    return watches;
  }

  /** A replica that cannot write applies nothing, and its watches would be silent for ever. */
  #lookAtDisk(wasStuck: boolean): void {
    const { runtime, node } = this.#options;
    if (this.#diskLook !== undefined || this.#groups.size === 0) return;
    this.#diskLook = runtime.setTimer(DISK_LOOK_MS, () => {
      this.#diskLook = undefined;
      const isStuck = node.isDiskStuck;
      if (isStuck && wasStuck) this.endAll(diskStuck());
      else this.#lookAtDisk(isStuck);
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

  /** The owner of a watch that refused events has room again. */
  resume(group: number, watcher: Watcher, requester: WatchRequester): void {
    if (watcher.state === 'paused') this.#options.readers.read(group, watcher.through + 1);
    this.#groups.get(group)?.resume(watcher, requester);
  }

  /** The revision up to which a watch has all events, where it does not lag. */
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
        this.endGroup(group, explained(node, notLeader(group, node.leaderHint(group))));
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
