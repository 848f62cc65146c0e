import type { FlotillaError } from '@flotilla/errors';
import type { WatchSpec } from '@flotilla/protocol/internal';
import type { Runtime } from '@flotilla/runtime';
import type { KvStateMachine } from '../state-machine/kv-state-machine.js';
import { hasMissedNothing } from '../store/compacted-deletes.js';
import { type Watcher, WatchHub, type WatchSink } from '../watch/watch-hub.js';
import type { WatchIndex, Watching } from '../watch/watch-index.js';

/** A sink that wants to know when its watcher has caught up. */
export interface GroupWatchSink extends WatchSink {
  /** The watcher has all events up to `revision`. Called when a lagging watcher has caught up. */
  caughtUp(revision: number): void;
}

export type Adopt = (spec: WatchSpec, sink: WatchSink) => Watcher;

/** A merged watch. In a group in which it has all events, it needs no watcher until the next one. */
export interface Sleeper extends Watching {
  /** Must call `adopt`. @param splits Those that the watch knows of the group */
  wake(group: number, splits: number, adopt: Adopt): void;
}

/** What the groups of a node share. */
interface Surroundings {
  readonly runtime: Runtime;
  readonly stepEvents: number;
  /** All merged watches. */
  readonly sleepers: WatchIndex<Sleeper>;
}

/**
 * The watches of one group on this node. Delivers applied changes, and lets lagging watches catch up in small steps.
 */
export class GroupWatches {
  readonly hub: WatchHub;
  readonly #runtime: Runtime;
  readonly #stepEvents: number;
  readonly #unlisten: () => void;
  readonly #catchingUp = new Map<Watcher, GroupWatchSink>();
  readonly #step = (): void => this.#catchUp();
  readonly #group: number;
  readonly #machine: KvStateMachine;
  /** With the splits that each knows. */
  readonly #asleep = new Map<Sleeper, number>();
  readonly #adopt: Adopt = (spec, sink) => this.hub.adopt(spec, sink);
  #scheduled = false;

  constructor(group: number, machine: KvStateMachine, { runtime, stepEvents, sleepers }: Surroundings) {
    this.#group = group;
    this.#machine = machine;
    this.hub = new WatchHub(machine.store);
    this.#runtime = runtime;
    this.#stepEvents = stepEvents;
    this.#unlisten = machine.listen({
      applied: () => {
        if (this.#asleep.size > 0) this.hub.forEachNewKey((key) => sleepers.match(key, this.wake));
        this.hub.advance();
      },
      isWaiting: () => this.size > 0,
      forked: () => {
        this.#wakeAll();
        this.hub.forked(machine.store.splits);
      },
      restored: () => {
        this.#wakeAll();
        this.hub.restored(machine.store);
        this.#schedule();
      },
    });
  }

  /** Watches that have not ended, awake or asleep. */
  get size(): number {
    return this.hub.size + this.#asleep.size;
  }

  /** Replaces a watcher that has all events, and waits for no later start. Returns whether it did. */
  sleep(watcher: Watcher, sleeper: Sleeper): boolean {
    if (watcher.state !== 'synced' || watcher.minRevision > this.hub.revision + 1) return false;
    this.remove(watcher);
    this.#asleep.set(sleeper, watcher.spec.splits ?? 0);
    return true;
  }

  /** Gives a sleeper its watcher again, if it is asleep in this group. */
  readonly wake = (sleeper: Sleeper): void => {
    const splits = this.#asleep.get(sleeper);
    if (splits === undefined) return;
    this.#asleep.delete(sleeper);
    sleeper.wake(this.#group, splits, this.#adopt);
  };

  #wakeAll(): void {
    for (const sleeper of this.#asleep.keys()) this.wake(sleeper);
  }

  forget(sleeper: Sleeper): void {
    this.#asleep.delete(sleeper);
  }

  /** @throws {FlotillaError} Compacted */
  add(spec: WatchSpec, sink: GroupWatchSink): Watcher {
    const { store } = this.#machine;
    const isCompacted = spec.startRevision > 0 && spec.startRevision < store.compactRevision;
    const maySkip = isCompacted && hasMissedNothing(store, this.#group, spec);
    const watcher = this.hub.add(maySkip ? { ...spec, startRevision: store.compactRevision } : spec, sink);
    if (watcher.state === 'behind') this.#track(watcher, sink);
    return watcher;
  }

  remove(watcher: Watcher): void {
    this.#catchingUp.delete(watcher);
    this.hub.remove(watcher);
  }

  /** Resumes a watcher that was paused by backpressure. */
  resume(watcher: Watcher, sink: GroupWatchSink): void {
    if (watcher.state !== 'paused') return;
    this.hub.resume(watcher);
    this.#track(watcher, sink);
  }

  /** Ends all watches with an error, and stops. */
  end(error: FlotillaError): void {
    this.#unlisten();
    this.#catchingUp.clear();
    this.#wakeAll();
    this.hub.endAll(error);
  }

  #track(watcher: Watcher, sink: GroupWatchSink): void {
    this.#catchingUp.set(watcher, sink);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#scheduled || !this.hub.lagging) return;
    this.#scheduled = true;
    this.#runtime.nextTurn(this.#step);
  }

  #catchUp(): void {
    this.#scheduled = false;
    this.hub.catchUp(this.#stepEvents);
    for (const [watcher, sink] of this.#catchingUp) {
      if (watcher.state === 'behind') continue;
      this.#catchingUp.delete(watcher);
      const revision = this.hub.progress(watcher);
      if (revision !== undefined) sink.caughtUp(revision);
    }
    this.#schedule();
  }
}
