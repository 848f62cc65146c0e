import { type Command, encodeCommand } from '@flotilla/protocol/internal';
import { encodeSessionEnvelope } from '@flotilla/wire';
import { machinesOf } from '../state-machine/kv-groups.js';
import type { KvStateMachine } from '../state-machine/kv-state-machine.js';
import { NOTE_NODES_MAX, noteOfDeletes } from '../store/compacted-deletes.js';
import { DeletedData } from '../store/deleted-data.js';
import type { KvStore } from '../store/kv-store.js';
import { ownRevisions } from '../store/own-revisions.js';
import { VERSION_BYTES } from '../store/version.js';
import type { EndpointContext } from './endpoint-context.js';
import type { Watches } from './watches.js';

/** How much history each group keeps for readers of old revisions and for watches that reconnect. */
export interface HistoryPolicy {
  /** Versions (default 100,000). */
  readonly versions: number;
  /**
   * Bytes of versions, by estimate (default 16 MiB). Less where the histories of all groups would take more than an
   * eighth of the quota.
   */
  readonly bytes: number;
}

export const DEFAULT_HISTORY_POLICY: HistoryPolicy = { versions: 100_000, bytes: 16 * 1_048_576 };

/** Compaction is due when the history exceeds the retained amount by this factor. */
const EXCESS = 2;
/** Or by this many bytes, if that is less. The excess of all groups takes memory, and is in every snapshot. */
const EXCESS_BYTES_MAX = 4 * 1_048_576;
/** Part of the quota that the histories of all groups may take together. */
const QUOTA_SHARE = 1 / 8;
/**
 * Part of the policy that is kept while writes are refused by the quota: deletes make room only once they are
 * compacted.
 */
const EXCEEDED_SHARE = 1 / 64;
/** Pause between two steps that drop versions, in ms. Without it, a compaction or a purge would fill a core. */
const DROP_PAUSE_MS = 4;
/** The history may keep this many bytes of deleted data, or this part of the live data, within the policy. */
const DELETED_BYTES = 1_048_576;
const DELETED_SHARE = 1 / 8;
/** More than `ownRevisions` deletes. Otherwise each compaction would cause the next one. */
const DELETED_BYTES_MIN = 256;
/**
 * More deleted data is kept until the deletes have paused, in ms: a program may be deleting what it scans. It is never
 * kept longer than the maximum, and only briefly, for watches, while writes are refused.
 */
const DELETED_PAUSE_MS = 10_000;
const DELETED_MS_MAX = 300_000;
const DELETED_EXCEEDED_MS = 2_000;
/** While writes are refused, not even a reader keeps deleted data for longer than this, in ms. */
const DELETED_READ_MS_MAX = 30_000;
/** Interval between compactions that follow a slow reader, in ms. */
const HELD_MS = 500;
/** A history of fewer versions gets no note of its deletes, and any other one node for each so many bytes. */
const NOTED_VERSIONS_MIN = 100;
const HISTORY_BYTES_PER_NODE = 128;
/** Above this part of a memory quota, no reader is waited for: each delete takes memory until it is compacted. */
const CRITICAL_USE = 1.1;

/**
 * Proposes compactions to keep the history of led groups within the policy, and to free deleted data. The state machine
 * never compacts by itself, because replicas may be configured differently.
 *
 * On every replica, it also frees compacted versions in the background.
 */
export class HistoryCompactor {
  readonly #context: EndpointContext;
  readonly #watches: Watches;
  readonly #policy: HistoryPolicy;
  /** Groups with a compaction in flight. */
  readonly #busy = new Set<number>();
  /** Groups whose compacted versions are being dropped. */
  readonly #dropping = new Set<number>();
  readonly #deleted = new WeakMap<KvStore, DeletedData>();
  readonly #ends: readonly (() => void)[];
  #stopped = false;

  constructor(context: EndpointContext, watches: Watches, policy: HistoryPolicy) {
    const { groups } = context;
    this.#context = context;
    this.#watches = watches;
    this.#policy = policy;
    const watch = (group: number, machine: KvStateMachine): void => {
      const check = (): void => this.#check(group, machine);
      context.readers.opened(group);
      machine.listen({ applied: check, restored: check, dropped: check });
    };
    for (const [group, machine] of machinesOf(groups)) watch(group, machine);
    this.#ends = [groups.onOpened(watch), groups.quota.watch(() => this.checkAll())];
  }

  /** Checks all groups. Writes trigger the check too, but none may follow a delete. */
  checkAll(): void {
    for (const [group, machine] of machinesOf(this.#context.groups)) this.#check(group, machine);
  }

  #check(group: number, machine: KvStateMachine): void {
    if (this.#stopped) return;
    const { store } = machine;
    if (store.compactionPending) this.#scheduleDrop(group, machine);
    const allowed = this.#allowed(group);
    const deleted = this.#deletedIn(store);
    deleted.measure(deletedBytesAllowed(store, allowed), this.#context.runtime.now());
    if (this.#busy.has(group)) return;
    if (!this.#context.leaders.leads(group)) {
      // The leader may keep this history for a reader. If this node takes over, that reader needs time to find it.
      if (isExcessive(store, allowed, deleted)) this.#context.readers.read(group, store.compactRevision);
      return;
    }
    if (!this.#mayTrim(group, store, allowed) && !this.#mayFree(group, deleted)) return;
    this.#busy.add(group);
    this.#context.runtime.nextTurn(() => this.#compact(group, machine.store));
  }

  #scheduleDrop(group: number, machine: KvStateMachine): void {
    if (this.#dropping.has(group)) return;
    this.#dropping.add(group);
    this.#context.runtime.setTimer(DROP_PAUSE_MS, () => {
      this.#dropping.delete(group);
      if (!this.#stopped) machine.dropCompacted();
    });
  }

  #deletedIn(store: KvStore): DeletedData {
    let deleted = this.#deleted.get(store);
    if (deleted === undefined) this.#deleted.set(store, (deleted = new DeletedData(store)));
    return deleted;
  }

  /** Whether the history exceeds the policy, and readers do not need all of it. */
  #mayTrim(group: number, store: KvStore, allowed: HistoryPolicy): boolean {
    if (!isExcessive(store, allowed, this.#deletedIn(store))) return false;
    // Compacted versions count until they are dropped. While a snapshot pins them, another compaction frees nothing.
    return !hasCompactedVersions(store) && this.#heldFrom(group) > store.compactRevision;
  }

  /** The revision from which readers keep history beyond the policy. They may while the quota has room. */
  #heldFrom(group: number): number {
    const { groups, readers } = this.#context;
    const hasRoom = groups.quota.state === 'room' && groups.quota.exceeded(group) === undefined;
    return (hasRoom ? readers.oldest(group) : undefined) ?? Infinity;
  }

  /** Whether deleted data has been kept for long enough. */
  #mayFree(group: number, { since, shrunkAt, heldUntil }: DeletedData): boolean {
    if (since === Infinity) return false;
    const now = this.#context.runtime.now();
    if (now < heldUntil) return false;
    if (this.#context.groups.quota.exceeded(group) === undefined) {
      return now - shrunkAt >= DELETED_PAUSE_MS || now - since >= DELETED_MS_MAX;
    }
    return now - since >= DELETED_EXCEEDED_MS || this.#oldestRead(group, since) === undefined;
  }

  /** The oldest revision that readers still need. Undefined if there are none to wait for. */
  #oldestRead(group: number, deletedSince: number): number | undefined {
    const { groups, runtime } = this.#context;
    const isOverdue = runtime.now() - deletedSince >= DELETED_READ_MS_MAX;
    if (isOverdue && groups.quota.exceeded(group) !== undefined) return undefined;
    const { uses } = groups.quota;
    if (uses.some(({ quota, used, limit }) => quota !== 'data' && used >= limit * CRITICAL_USE)) return undefined;
    return this.#context.readers.oldest(group) ?? (this.#watches.count(group) > 0 ? Infinity : undefined);
  }

  /** The history that a group may keep now. */
  #allowed(group: number): HistoryPolicy {
    const { quota, size } = this.#context.groups;
    const full = quota.exceeded(group);
    const share = full === undefined ? 1 : EXCEEDED_SHARE;
    const limit = Math.min(quota.lowestLimit, full?.limit ?? Infinity);
    const bytes = Math.min(this.#policy.bytes, (limit * QUOTA_SHARE) / EXCESS / Math.max(1, size));
    return { versions: this.#policy.versions * share, bytes: bytes * share };
  }

  #compact(group: number, store: KvStore): void {
    const revision = this.#stopped ? 0 : this.#compactionPoint(group, store);
    if (revision <= store.compactRevision) return void this.#busy.delete(group);
    const compact: Command = { keyspace: 0, operation: { kind: 'compact', revision } };
    const note = this.#noteFor(group, store, revision);
    this.#propose(group, [...(note.length === 0 && revision > store.revision ? ownRevisions(group) : note), compact]);
  }

  /** The note has versions too. In a tiny history, it would cause the next compaction. */
  #noteFor(group: number, store: KvStore, revision: number): Command[] {
    const { versions, bytes } = this.#allowed(group);
    if (versions < NOTED_VERSIONS_MIN || this.#context.groups.quota.exceeded(group) !== undefined) return [];
    return noteOfDeletes(store, group, revision, Math.min(NOTE_NODES_MAX, bytes / HISTORY_BYTES_PER_NODE));
  }

  #compactionPoint(group: number, store: KvStore): number {
    const allowed = this.#allowed(group);
    const deleted = this.#deletedIn(store);
    const byPolicy = this.#mayTrim(group, store, allowed)
      ? Math.min(policyPoint(store, allowed), this.#heldFrom(group))
      : 0;
    if (!this.#mayFree(group, deleted)) return byPolicy;
    const byDeletes = deleted.compactionPoint(deletedBytesAllowed(store, allowed)) ?? 0;
    const oldestRead = this.#oldestRead(group, deleted.since) ?? Infinity;
    if (oldestRead < byDeletes) deleted.heldUntil = this.#context.runtime.now() + HELD_MS;
    return Math.max(byPolicy, Math.min(byDeletes, oldestRead));
  }

  #propose(group: number, [next, ...later]: Command[]): void {
    if (next === undefined) {
      this.#busy.delete(group);
      const machine = this.#context.groups.machine(group);
      if (machine !== undefined) this.#check(group, machine);
      return;
    }
    const envelope = encodeSessionEnvelope({ kind: 'bare', command: encodeCommand(next) });
    // After a failure, the leader tries again at its next write.
    const sink = { applied: () => this.#propose(group, later), failed: () => this.#busy.delete(group) };
    this.#context.node.submit(group, envelope, sink, group);
  }

  stop(): void {
    this.#stopped = true;
    for (const end of this.#ends) end();
  }
}

/** Whether versions that were compacted still take memory. */
export function hasCompactedVersions({ history, compactRevision }: KvStore): boolean {
  return history.first < history.end && history.at(history.first).mod < compactRevision;
}

/** Deletes do not count, so that watches can follow a large one. Each has freed more than it takes. */
function isExcessive({ stats }: KvStore, { versions, bytes }: HistoryPolicy, deleted: DeletedData): boolean {
  return (
    stats.historyVersions - deleted.bytes / VERSION_BYTES > EXCESS * versions ||
    stats.historyBytes - deleted.bytes > Math.min(EXCESS * bytes, bytes + EXCESS_BYTES_MAX)
  );
}

function deletedBytesAllowed({ liveBytes }: KvStore, { bytes }: HistoryPolicy): number {
  return Math.min(Math.max(bytes, DELETED_BYTES_MIN), Math.max(DELETED_BYTES, liveBytes * DELETED_SHARE));
}

/** The revision to compact to so that the history meets the policy. */
function policyPoint({ history, revision }: KvStore, policy: HistoryPolicy): number {
  const first = Math.max(history.first, history.end - Math.floor(policy.versions));
  let position = history.end;
  for (let bytes = 0; position > first; position--) {
    bytes += history.at(position - 1).bytes;
    if (bytes > policy.bytes) break;
  }
  const point = position < history.end ? history.at(position).mod : revision;
  // Compaction keeps or drops a revision as a whole, so drop one that only partly fits.
  const isCut = position > history.first && history.at(position - 1).mod === point;
  return isCut ? Math.min(point + 1, revision) : point;
}
