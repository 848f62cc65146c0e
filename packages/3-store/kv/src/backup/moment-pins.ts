import { type GroupAtMoment, MOMENT_KEPT_MS } from '@flotilla/protocol/internal';
import type { Runtime, Timer } from '@flotilla/runtime';
import type { KvGroups } from '../state-machine/kv-groups.js';
import type { KvStore } from '../store/kv-store.js';
import type { StoreContents } from '../store/store-contents.js';
import type { MomentPart } from './moment-requests.js';

/** A node keeps this many moments. A further one evicts the moment that was renewed longest ago. */
const MOMENTS_MAX = 16;

/** The state of a group at a moment. It stays readable through compactions, splits and snapshots. */
export interface PinnedGroup extends GroupAtMoment {
  readonly store: KvStore;
  readonly contents: StoreContents;
}

interface PinnedMoment {
  /** Those that the backup has yet to copy. */
  readonly wanted: readonly GroupAtMoment[];
  readonly groups: Map<number, PinnedGroup>;
  readonly expiry: Timer;
}

/** Pins the states that running backups have yet to copy, on the replicas of this node. */
export class MomentPins {
  readonly #groups: KvGroups;
  readonly #runtime: Runtime;
  /** By id, in the order of their renewal. */
  readonly #moments = new Map<number, PinnedMoment>();
  #isStopped = false;

  constructor(groups: KvGroups, runtime: Runtime) {
    this.#groups = groups;
    this.#runtime = runtime;
  }

  /** Keeps these groups of a moment for `MOMENT_KEPT_MS`, and releases its others. Skips a state that is not here. */
  keep({ id, groups }: MomentPart): void {
    if (this.#isStopped) return;
    const before = this.#moments.get(id)?.groups;
    const kept = new Map<number, PinnedGroup>();
    for (const wanted of groups) {
      const pinned = kept.get(wanted.group) ?? before?.get(wanted.group) ?? this.#pin(wanted);
      before?.delete(wanted.group);
      if (pinned !== undefined) kept.set(wanted.group, pinned);
    }
    this.#unpin(id);
    const { calls } = this.#groups;
    calls?.keepFiles?.(id, groups);
    // A replica that lags pins no store, but it keeps the files.
    if (calls?.keepFiles === undefined ? kept.size === 0 : groups.length === 0) return;
    const [oldest] = this.#moments.keys();
    if (oldest !== undefined && this.#moments.size === MOMENTS_MAX) this.#release(oldest);
    this.#moments.set(id, {
      wanted: groups,
      groups: kept,
      expiry: this.#runtime.setTimer(MOMENT_KEPT_MS, () => this.#release(id)),
    });
  }

  /** Like `keep`, but the other groups of the moment stay. */
  add({ id, groups }: MomentPart): void {
    const others = this.#moments.get(id)?.wanted.filter(({ group }) => !groups.some((each) => each.group === group));
    this.keep({ id, groups: [...(others ?? []), ...groups] });
  }

  /** The result is valid until the end of the turn. */
  find({ group, revision, splits }: GroupAtMoment): PinnedGroup | undefined {
    for (const { groups } of this.#moments.values()) {
      const pinned = groups.get(group);
      if (pinned?.revision === revision && pinned.splits === splits) return pinned;
    }
    return undefined;
  }

  /** A replica that lags pins nothing in advance: a repair could take it past the revision without the writes. */
  #pin({ group, revision, splits }: GroupAtMoment): PinnedGroup | undefined {
    const store = this.#groups.machine(group)?.store;
    if (store?.splits.splits.length !== splits) return undefined;
    if (revision < Math.max(1, store.compactRevision) || revision > store.revision) return undefined;
    return { group, revision, splits, store, contents: store.pinContents() };
  }

  #release(id: number): void {
    this.#unpin(id);
    this.#groups.calls?.keepFiles?.(id, []);
  }

  #unpin(id: number): void {
    const moment = this.#moments.get(id);
    if (moment === undefined) return;
    this.#moments.delete(id);
    moment.expiry.cancel();
    for (const { store, contents } of moment.groups.values()) store.unpin(contents.pin);
  }

  stop(): void {
    this.#isStopped = true;
    for (const id of this.#moments.keys()) this.#release(id);
  }
}
