import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import type { WatchEvent, WatchEventsMessage, WatchMessage } from '@flotilla/protocol';
import type { Timer } from '@flotilla/runtime';
import { CLUSTER_REPLACED } from '../client-errors.js';
import type { ClientContext } from '../cluster-view/cluster-view.js';
import { backoffMs, WATCH_BACKOFF } from '../connection/backoff.js';
import type { WatchReply } from '../connection/link-watches.js';
import type { Destination } from '../data/destination.js';
import { splitOff } from '../data/spread.js';
import { exceedsWatches, failureKind, isPassing } from '../request/retry-rules.js';
import { type LegOwner, WatchLeg, type WatchRoute } from './watch-leg.js';

/** If a node does not start a watch within this time, another is tried, in ms. */
const START_MS = 3_000;
/** The same for a visitor. Its server may be busy with a crowd, and to try another it must dial again. */
const VISITOR_START_MS = 8_000;
/**
 * A new watch fails once servers have had no room for it for this long, in ms. One that resumes waits longer: it may
 * still be counted on its former connection.
 */
const ROOM_MS = 5_000;
const RESUMING_ROOM_MS = 120_000;

/** Receives the events of a watch. A part is a group, or 0 in a watch of one vShard or keyspace. */
export interface GroupWatchOwner {
  /** The watch has started in all its groups for the first time. */
  began?(): void;
  /** Whole revisions, after `before` and up to `through(part)`. */
  events(part: number, events: readonly WatchEvent[], before: number): void;
  /** Nothing happened after `before` and up to `through(part)`. */
  progress?(part: number, before: number): void;
  /** Some vShards of a group were split off. The watch goes on in both. */
  forked(parent: number, child: number): void;
  /** The watch has failed permanently. */
  failed(error: FlotillaError): void;
  /** `isConnected` may have changed. */
  connectionChanged?(): void;
}

export interface GroupWatchOptions extends ClientContext {
  readonly owner: GroupWatchOwner;
  /** The same in every group. */
  readonly spec: Pick<WatchMessage, 'keyspace' | 'range' | 'prevKv' | 'noPut' | 'noDelete' | 'progress'>;
  /** One vShard or keyspace, or whole groups. */
  readonly destinations: readonly Destination[];
  /** The first revision to watch in a part, or in a child of it; 0: from now on. */
  startOf(part: number): number;
  /** In a server's own client: the watch reaches the leader through that server's relay, which merges equal watches. */
  readonly prefersOwnServer?: boolean;
}

/**
 * Watches one or more groups across reconnections, with one watch on each server. Each group resumes at its first
 * incomplete revision on any reachable replica, so each event is delivered once.
 */
export class GroupWatch {
  /** Servers serve the whole watch, or it is paused for a slow reader. */
  isConnected = false;
  /** Why a group is not served; undefined while all are, or nothing failed yet. */
  waitingFor: FlotillaError | undefined;
  readonly #options: Omit<GroupWatchOptions, 'destinations'>;
  /** The destination of part 0. */
  readonly #only: Destination | undefined;
  readonly #startsAtPresent: boolean;
  #groupOfOnly = 0;
  /** By part: the first revision that is not fully delivered. 0: it has not started, and starts at the present. */
  readonly #next = new Map<number, number>();
  /** By group: the splits that the watch has followed, if any. */
  readonly #splits = new Map<number, number>();
  /** By part: the events of its incomplete revision. */
  readonly #held = new Map<number, WatchEvent[]>();
  /** The parts that have never started. */
  readonly #unbegun = new Set<number>();
  /** The parts that no server serves now, with their failures in a row. */
  readonly #unserved = new Map<number, number>();
  readonly #legs = new Set<WatchLeg>();
  readonly #legOwner: LegOwner;
  /** The parts that wait for `#retry`. */
  #waiting: number[] = [];
  #retry: Timer | undefined;
  #refusedSince = Infinity;
  #state: 'idle' | 'running' | 'paused' | 'ended' = 'idle';
  /** The incarnation of the cluster that the destinations and the revisions belong to. */
  #clusterId: string | undefined;

  constructor({ destinations, ...options }: GroupWatchOptions) {
    this.#options = options;
    this.#clusterId = options.view.clusterId;
    this.#only = destinations.find(({ splits }) => splits === undefined);
    for (const { group, splits } of destinations) {
      const part = splits === undefined ? 0 : group;
      this.#add(part, options.startOf(part), splits);
    }
    this.#startsAtPresent = [...this.#next.values()].includes(0);
    this.#legOwner = {
      spec: options.spec,
      startOf: (part) => ({
        group: this.groupOf(part),
        splits: this.#splits.get(part) ?? 0,
        startRevision: this.#next.get(part) ?? 0,
      }),
      received: (leg, part, reply) => this.#received(leg, part, reply),
      lost: (leg, error) => this.#lost(leg, this.#close(leg), error),
    };
  }

  #add(part: number, startRevision: number, splits: number = 0): void {
    this.#next.set(part, startRevision);
    this.#unbegun.add(part);
    if (splits > 0) this.#splits.set(part, splits);
  }

  get parts(): number[] {
    return [...this.#next.keys()];
  }

  get hasBegun(): boolean {
    return this.#unbegun.size === 0;
  }

  /** Whether each part knows where it would resume. A watch from a cursor does so before it has begun. */
  get hasPositions(): boolean {
    return this.#startsAtPresent ? this.hasBegun : this.hasBegun || this.#only === undefined;
  }

  /** The group of a part; 0 until it is known. */
  groupOf(part: number): number {
    return part || this.#groupOfOnly;
  }

  /** The last fully delivered revision of a part, or 0 before its start. */
  through(part: number): number {
    return Math.max(0, (this.#next.get(part) ?? 0) - 1);
  }

  /** Starts or resumes the watch. */
  run(): void {
    if (this.#state === 'ended' || this.#state === 'running') return;
    this.#state = 'running';
    this.#open(this.parts);
  }

  /** Receives nothing more until `run`. */
  pause(): void {
    if (this.#state === 'running') this.#stop('paused');
  }

  /** Receives nothing more from the parts that have begun. Once all have, the owner must call `pause` and `run`. */
  pauseBegunParts(): void {
    if (this.#state !== 'running') return;
    this.#stop('paused');
    this.#state = 'running';
    this.#open([...this.#unbegun]);
  }

  /** Ends permanently. */
  end(): void {
    this.#stop('ended');
  }

  #stop(state: 'paused' | 'ended'): void {
    this.#state = state;
    this.#retry?.cancel();
    this.#waiting = [];
    for (const leg of this.#legs) this.#close(leg);
  }

  /** Moves a watch of one group to its leader, if that is known to be another node. */
  followLeader(): void {
    const [leg] = this.#legs;
    const [part = 0] = this.#next.keys();
    const leader = leg && this.#options.view.leaderLink(this.groupOf(part));
    if (leg === undefined || leader === undefined || leader === leg.link || (leg.link.relays && !leader.isOpen)) return;
    this.#unserved.delete(part);
    this.#open(this.#close(leg));
  }

  /** Requests a progress message from each group. */
  requestProgress(): void {
    for (const leg of this.#legs) leg.link.requestProgress(leg);
  }

  /** Returns its parts. */
  #close(leg: WatchLeg): number[] {
    const parts = [...leg.parts];
    leg.close();
    leg.parts.clear();
    this.#legs.delete(leg);
    for (const part of parts) this.#held.delete(part);
    return parts;
  }

  #open(known: readonly number[]): void {
    const parts = known.flatMap((part) => [part, ...this.#followSplits(part)]);
    const { view } = this.#options;
    const only = this.#only;
    if (only !== undefined)
      this.#groupOfOnly = view.groupOfKeyspace(this.#options.spec.keyspace) ?? view.groupOf(only.vshard) ?? 0;
    const added = new Map<WatchLeg, number[]>();
    for (const part of parts) {
      if (this.#state !== 'running') return;
      const group = this.groupOf(part);
      const failures = this.#unserved.get(part) ?? 0;
      this.#unserved.set(part, failures);
      const isMissing = group !== 0 && !view.hasGroup(group) && view.clusterId === this.#clusterId;
      const route = isMissing || group === 0 ? undefined : this.#routeTo(group, failures);
      if (isMissing) void this.#lookForGroup(part);
      else if (route === undefined) this.#retryLater([part]);
      else {
        const leg = this.#legFor(route);
        if (added.get(leg)?.push(part) === undefined) added.set(leg, [part]);
      }
    }
    for (const [leg, each] of added) {
      // The watch may have failed meanwhile.
      if (!this.#legs.has(leg)) continue;
      if (leg.starting === 0) this.#awaitStart(leg);
      leg.add(each);
    }
  }

  #routeTo(group: number, failures: number): WatchRoute | undefined {
    const { view, prefersOwnServer = false } = this.#options;
    // Every other time another replica is asked: the leader may have lost its disk or its peers, and not know it.
    const asksLeader = failures % 2 === 0;
    const own = asksLeader && prefersOwnServer ? view.ownLink : undefined;
    if (own?.isOpen === true) return { link: own, mayRelay: false, isOnOwnServer: true };
    const direct = (asksLeader ? view.leaderLink(group) : undefined) ?? view.replicaLink(group, true);
    // The only replica that this client reaches may be cut off.
    const relay = direct?.isOpen !== true || failures % 3 === 2 ? view.relayLink() : undefined;
    const link = relay ?? direct;
    return link && { link, mayRelay: relay !== undefined, isOnOwnServer: false };
  }

  #legFor(route: WatchRoute): WatchLeg {
    const { link, mayRelay, isOnOwnServer } = route;
    const isMerged = this.#next.size > 1;
    for (const leg of isMerged ? this.#legs : []) {
      if (leg.isMerged && leg.link === link && leg.mayRelay === mayRelay && leg.isOnOwnServer === isOnOwnServer)
        return leg;
    }
    const leg = new WatchLeg(this.#legOwner, route, isMerged);
    this.#legs.add(leg);
    return leg;
  }

  #awaitStart(leg: WatchLeg): void {
    const { view, runtime, settings } = this.#options;
    leg.timer = runtime.setTimer(settings.hasToken ? VISITOR_START_MS : START_MS, () => {
      if (leg.link.relays) view.avoid(leg.link.nodeId);
      const parts = this.#close(leg);
      const served = parts.filter((part) => !this.#unserved.has(part));
      this.#retryLater(parts.filter((part) => this.#unserved.has(part)));
      this.#open(served);
    });
  }

  async #lookForGroup(part: number): Promise<void> {
    const { view, owner } = this.#options;
    const waiting = this.#waiting;
    const missing = await view.missingGroup(this.groupOf(part));
    // A pause has replaced the list, and the next run has opened the part again.
    if (waiting !== this.#waiting) return;
    if (missing === undefined) this.#retryLater([part]);
    else owner.failed(missing);
  }

  /** A replica ends the watch at a split that is new to the client. The children resume from its position. */
  #followSplits(group: number): number[] {
    const { view, owner, startOf } = this.#options;
    const children = group === 0 ? [] : splitOff(view, { group, splits: this.#splits.get(group) ?? 0 });
    if (children.length > 0) this.#splits.set(group, view.childrenOf(group).length);
    for (const { group: child, splits } of children) {
      const hasBegun = !this.#unbegun.has(group);
      // A cursor may know of a split before this client does.
      this.#add(child, hasBegun ? this.through(group) + 1 : startOf(child), splits);
      if (hasBegun) this.#unbegun.delete(child);
      owner.forked(group, child);
    }
    return children.map((child) => child.group);
  }

  #retryLater(parts: readonly number[]): void {
    const { view, runtime, owner } = this.#options;
    if (this.#state !== 'running') return;
    this.#setConnected(false);
    const gone = parts.find((part) => this.#isGroupGone(part));
    const refusal = view.refusal() ?? (gone === undefined ? undefined : this.#historyLost(gone));
    if (refusal !== undefined && !isPassing(refusal)) return owner.failed(refusal);
    const isPlanned = this.#waiting.length > 0;
    let failures = Infinity;
    for (const part of parts) {
      this.#unserved.set(part, (this.#unserved.get(part) ?? 0) + 1);
      failures = Math.min(failures, this.#unserved.get(part) as number);
      this.#waiting.push(part);
    }
    if (isPlanned || parts.length === 0) return;
    const { msUntilDial } = view.schedule;
    if (msUntilDial === 0) view.refresh();
    this.#retry = runtime.setTimer(msUntilDial || backoffMs(runtime, WATCH_BACKOFF, failures), () =>
      this.#open(this.#waiting.splice(0)),
    );
  }

  /** Whether the cluster was restored to a time before the group existed, or before it was split. */
  #isGroupGone(part: number): boolean {
    const { view } = this.#options;
    const group = this.#only?.group ?? part;
    if (group === 0 || view.clusterId === this.#clusterId) return false;
    return !view.hasGroup(group) || view.childrenOf(group).length < (this.#splits.get(part) ?? 0);
  }

  #historyLost(part: number): FlotillaError<'Compacted'> {
    const revision = this.#next.get(part) ?? 0;
    return new FlotillaError('Compacted', {
      message: `${CLUSTER_REPLACED}; read the range again, then watch from there`,
      details: { revision, compactRevision: revision },
    });
  }

  #setConnected(isConnected: boolean): void {
    if (this.isConnected === isConnected) return;
    this.isConnected = isConnected;
    this.#options.owner.connectionChanged?.();
  }

  #received(leg: WatchLeg, part: number, message: WatchReply): void {
    const isStart = message.kind === 'watchStarted' || (message.kind === 'watchEnded' && this.#unserved.has(part));
    if (isStart && --leg.starting === 0) leg.timer?.cancel();
    switch (message.kind) {
      case 'watchStarted':
        return this.#started(part, message.nextRevision);
      case 'watchEvents':
        return this.#events(part, message);
      case 'watchProgress':
        return this.#progress(leg, part, message.through);
      case 'watchEnded':
        return this.#ended(leg, part, message.error);
    }
  }

  #started(part: number, nextRevision: number): void {
    const { view, owner } = this.#options;
    // Nodes refuse the revisions of a former incarnation themselves, unless those are in their future.
    if (this.#unbegun.size < this.#next.size && view.clusterId !== this.#clusterId)
      return owner.failed(this.#historyLost(part));
    this.#clusterId = view.clusterId;
    this.#unserved.delete(part);
    if (this.#next.get(part) === 0) this.#next.set(part, nextRevision);
    const isLast = this.#unbegun.delete(part) && this.hasBegun;
    if (this.#unserved.size === 0) {
      this.waitingFor = undefined;
      this.#refusedSince = Infinity;
      this.#setConnected(true);
    }
    if (isLast) owner.began?.();
  }

  #events(part: number, { through, partial, events }: WatchEventsMessage): void {
    const before = this.through(part);
    const held = this.#held.get(part) ?? [];
    for (const event of events) if (event.kv.modRevision > before) held.push(event);
    if (through <= before) {
      if (held.length > 0) this.#held.set(part, held);
      return;
    }
    const whole = partial ? held.filter(({ kv }) => kv.modRevision <= through) : held;
    if (partial) this.#held.set(part, held.slice(whole.length));
    else this.#held.delete(part);
    this.#next.set(part, through + 1);
    if (whole.length > 0) this.#options.owner.events(part, whole, before);
  }

  #progress(leg: WatchLeg, part: number, through: number): void {
    const { view, owner } = this.#options;
    const before = this.through(part);
    if (through > before) this.#next.set(part, through + 1);
    owner.progress?.(part, before);
    if (!leg.mayRelay || !this.#legs.has(leg)) return;
    const group = this.groupOf(part);
    // Among many groups, one whose leader is out of reach would bring the watch back to the relay each time.
    const direct = view.leaderLink(group) ?? (leg.isMerged ? undefined : view.replicaLink(group, true));
    if (direct !== leg.link && direct?.isOpen === true) this.#open(this.#close(leg));
  }

  #ended(leg: WatchLeg, part: number, error: FlotillaError): void {
    const { runtime, owner } = this.#options;
    const lacksRoom = isFlotillaError(error, 'Overloaded') && error.details.retryAfterMs === undefined;
    this.#refusedSince = lacksRoom ? Math.min(this.#refusedSince, runtime.now()) : Infinity;
    const patienceMs = this.hasBegun ? RESUMING_ROOM_MS : exceedsWatches(error) ? 0 : ROOM_MS;
    if (runtime.now() - this.#refusedSince >= patienceMs || failureKind(error) === 'refused')
      return owner.failed(error);
    leg.parts.delete(part);
    this.#held.delete(part);
    if (leg.parts.size === 0) this.#close(leg);
    this.#lost(leg, [part], error);
  }

  #lost({ link }: WatchLeg, parts: readonly number[], error: FlotillaError): void {
    const { view } = this.#options;
    for (const part of parts) view.forgetLeader(this.groupOf(part), link.nodeId);
    if (link.relays && failureKind(error) === 'broken') view.avoid(link.nodeId);
    this.waitingFor = error;
    this.#retryLater(parts);
  }
}
