import { invariant } from '@flotilla/errors';
import type { AppendWork, Entry, HardState, Message } from '@flotilla/raft-core';
import type { GroupWrite, LogBatch, RecoveredGroup, SnapshotMark } from '@flotilla/storage';

/**
 * A batch takes no further group once it has this many bytes of entries. Behind a full or slow disk, each group may
 * gather all that its leader keeps in flight. As one batch, that could exceed the log's limit of 1 GiB.
 */
const BATCH_BYTES = 128 * 1024 * 1024;

/** The result of a durable batch for one group: the messages to release, and the durable commit index. */
export interface Release {
  readonly group: number;
  /** 0: the batch held no hard state of the group. */
  readonly commit: number;
  readonly responses: readonly Message[];
}

/** Writes that go to the disk together, and what they release once they are durable. */
export interface AppendBatch {
  readonly writes: LogBatch;
  readonly releases: readonly Release[];
  readonly waiters: readonly DurabilityWaiter[];
}

/** Waits for a batch to become durable. */
export interface DurabilityWaiter {
  durable(): void;
  failed(error: Error): void;
}

/** A write being gathered. */
interface PendingWrite {
  removed: boolean;
  snapshotMark: SnapshotMark | undefined;
  resetLog: boolean;
  hardState: HardState | undefined;
  /** Shared with the core while it comes from one work; copied before it is added to. */
  entries: readonly Entry[];
  own: Entry[] | undefined;
  compactTo: number;
}

/** The queued and in-flight writes of one group. */
interface GroupQueue {
  readonly group: number;
  /** The last queued term and vote. A hard state that differs in them must be written. */
  term: number;
  vote: number;
  /** A newer commit index, deferred until the group's next write. */
  deferred: HardState | undefined;
  pending: PendingWrite | undefined;
  pendingResponses: Message[];
  inFlight: boolean;
  inFlightResponses: Message[];
}

/**
 * Gathers the writes of all groups while one is in flight, and merges them in order: the last hard state wins, entries
 * with a lower first index replace the suffix, an installed snapshot replaces what came before it.
 *
 * A hard state that only advances the commit index causes no write; it joins the group's next one. Responses leave when
 * all earlier writes of their group are durable.
 */
export class AppendQueue {
  readonly #groups = new Map<number, GroupQueue>();
  #pending: GroupQueue[] = [];
  #inFlight: GroupQueue[] = [];
  #waiters: DurabilityWaiter[] = [];
  /** The groups that did not fit into the last batch, and the waiters for them. They go before later ones. */
  #leftOver: { readonly queues: GroupQueue[]; readonly waiters: DurabilityWaiter[] } | undefined;

  /** Records the stored hard state of a recovered group. */
  recovered(group: number, hardState: HardState): void {
    const queue = this.#queue(group);
    queue.term = hardState.term;
    queue.vote = hardState.vote;
  }

  /** Whether anything waits to be written. */
  get hasPending(): boolean {
    return this.#pending.length > 0 || this.#waiters.length > 0 || this.#leftOver !== undefined;
  }

  /**
   * Queues the append work of a group's core. Returns the responses that may be sent at once, because the group has no
   * queued or in-flight write.
   */
  add(group: number, work: AppendWork): readonly Message[] {
    const queue = this.#queue(group);
    const { entries, snapshot, hardState, responses } = work;
    const voted = hardState !== undefined && (hardState.term !== queue.term || hardState.vote !== queue.vote);
    if (entries.length === 0 && snapshot === undefined && !voted)
      return this.#withoutWrite(queue, hardState, responses);
    const write = this.#writeOf(queue);
    if (snapshot !== undefined) installSnapshot(write, snapshot);
    mergeEntries(write, entries);
    if (hardState !== undefined) {
      write.hardState = hardState;
      queue.term = hardState.term;
      queue.vote = hardState.vote;
    }
    for (const response of responses) queue.pendingResponses.push(response);
    return NOTHING;
  }

  #withoutWrite(
    queue: GroupQueue,
    hardState: HardState | undefined,
    responses: readonly Message[],
  ): readonly Message[] {
    if (hardState !== undefined) {
      if (queue.pending === undefined) queue.deferred = hardState;
      else queue.pending.hardState = hardState;
    }
    const waiting =
      queue.pending !== undefined ? queue.pendingResponses : queue.inFlight ? queue.inFlightResponses : undefined;
    if (waiting === undefined) return responses;
    for (const response of responses) waiting.push(response);
    return NOTHING;
  }

  /** Forces the write of a deferred commit index. */
  addCommit(group: number): void {
    const queue = this.#queue(group);
    if (queue.deferred !== undefined) this.#writeOf(queue);
  }

  /**
   * Takes the commit indexes that are deferred, or queued alone. They can be written after the batch in flight, without
   * the other queued writes.
   */
  takeCommits(): LogBatch {
    const writes: GroupWrite[] = [];
    for (const queue of this.#groups.values()) {
      const hardState = queue.deferred ?? hardStateAlone(queue.pending);
      if (hardState !== undefined) writes.push({ group: queue.group, hardState });
      queue.deferred = undefined;
    }
    return writes;
  }

  /** Queues the mark of a snapshot that this node took, and the compaction up to `compactTo` that it allows. */
  addSnapshotMark(group: number, mark: SnapshotMark, compactTo: number): void {
    const write = this.#writeOf(this.#queue(group));
    if (write.snapshotMark !== undefined && write.snapshotMark.index >= mark.index) return;
    write.snapshotMark = mark;
    if (write.resetLog) {
      // This mark supersedes that of an installed snapshot, so the entries between the two need not be written.
      write.entries = write.entries.filter((entry) => entry.index > mark.index);
      write.own = undefined;
      return;
    }
    write.compactTo = Math.max(write.compactTo, compactTo);
  }

  /** Queues all of a group's log anew. It must include the queued writes, and replaces all earlier records. */
  addRewrite({ group, hardState, snapshotMark, entries }: RecoveredGroup): void {
    const after = entries.filter(({ index }) => index > (snapshotMark?.index ?? 0));
    const write = this.#writeOf(this.#queue(group));
    Object.assign(write, emptyWrite(), { snapshotMark, resetLog: true, hardState, entries: after });
  }

  /** Whether a group has a replica on this node, or had one whose removal is not durable yet. */
  knows(group: number): boolean {
    return this.#groups.has(group);
  }

  /** Queues the removal of a group except for `kept`, and discards its queued writes. */
  addRemoval(group: number, kept?: HardState): void {
    const queue = this.#queue(group);
    Object.assign(this.#writeOf(queue), emptyWrite(), { removed: true, hardState: kept });
    queue.pendingResponses = [];
    queue.inFlightResponses.length = 0;
    queue.deferred = undefined;
    queue.term = 0;
    queue.vote = 0;
  }

  /** Notifies `waiter` when all queued writes are durable. */
  whenDurable(waiter: DurabilityWaiter): void {
    this.#waiters.push(waiter);
  }

  /** Resolves when all queued writes are durable. */
  untilDurable(): Promise<void> {
    return new Promise((resolve, reject) => this.whenDurable({ durable: resolve, failed: reject }));
  }

  /** Discards all queued writes and fails their waiters. */
  fail(error: Error): void {
    const waiters = [...(this.#leftOver?.waiters ?? []), ...this.#waiters];
    this.#leftOver = undefined;
    this.#waiters = [];
    this.#pending = [];
    this.#groups.clear();
    for (const waiter of waiters) waiter.failed(error);
  }

  /** Takes the queued writes, as far as they fit, as one batch, which is in flight until `batchDurable`. */
  take(): AppendBatch {
    invariant(this.#inFlight.length === 0, 'one write is in flight at a time');
    const { queues, waiters } = this.#leftOver ?? { queues: this.#pending.splice(0), waiters: this.#waiters.splice(0) };
    const count = groupsInBatch(queues);
    this.#leftOver = count < queues.length ? { queues: queues.splice(count), waiters: waiters.splice(0) } : undefined;
    this.#inFlight = queues;
    const writes: GroupWrite[] = [];
    const releases: Release[] = [];
    for (const queue of queues) {
      if (queue.pending === undefined) continue;
      writes.push(asGroupWrite(queue.group, queue.pending));
      const commit = queue.pending.hardState?.commit ?? 0;
      queue.pending = undefined;
      queue.inFlight = true;
      queue.inFlightResponses = queue.pendingResponses;
      queue.pendingResponses = [];
      releases.push({ group: queue.group, commit, responses: queue.inFlightResponses });
    }
    return { writes, releases, waiters };
  }

  /** The batch in flight is durable. */
  batchDurable(): void {
    for (const queue of this.#inFlight) {
      queue.inFlight = false;
      queue.inFlightResponses = [];
    }
    this.#inFlight = [];
  }

  /** Forgets a group whose removal is durable, unless it was opened again meanwhile. */
  forget(group: number): void {
    const queue = this.#groups.get(group);
    if (queue !== undefined && queue.pending === undefined && !queue.inFlight) this.#groups.delete(group);
  }

  #queue(group: number): GroupQueue {
    let queue = this.#groups.get(group);
    if (queue === undefined) {
      queue = {
        group,
        term: 0,
        vote: 0,
        deferred: undefined,
        pending: undefined,
        pendingResponses: [],
        inFlight: false,
        inFlightResponses: [],
      };
      this.#groups.set(group, queue);
    }
    return queue;
  }

  #writeOf(queue: GroupQueue): PendingWrite {
    if (queue.pending === undefined) {
      queue.pending = emptyWrite();
      queue.pending.hardState = queue.deferred;
      queue.deferred = undefined;
      this.#pending.push(queue);
    }
    return queue.pending;
  }
}

const NOTHING: readonly Message[] = [];

/** How many of these groups go into the next batch. The write of one group is never divided. */
function groupsInBatch(queues: readonly GroupQueue[]): number {
  let count = 0;
  for (let bytes = 0; count < queues.length && bytes < BATCH_BYTES; count++) {
    for (const { data } of queues[count]?.pending?.entries ?? []) bytes += data.length;
  }
  return count;
}

/** The hard state of a write that has nothing else. Any other hard state may depend on the rest of its write. */
function hardStateAlone(write: PendingWrite | undefined): HardState | undefined {
  if (write === undefined || write.removed || write.resetLog) return undefined;
  return write.entries.length === 0 && write.snapshotMark === undefined ? write.hardState : undefined;
}

function emptyWrite(): PendingWrite {
  return {
    removed: false,
    snapshotMark: undefined,
    resetLog: false,
    hardState: undefined,
    entries: [],
    own: undefined,
    compactTo: 0,
  };
}

function installSnapshot(write: PendingWrite, mark: SnapshotMark): void {
  write.snapshotMark = { index: mark.index, term: mark.term, confState: mark.confState };
  write.resetLog = true;
  write.entries = [];
  write.own = undefined;
  write.compactTo = 0;
}

function mergeEntries(write: PendingWrite, entries: readonly Entry[]): void {
  const first = entries[0];
  if (first === undefined) return;
  const held = write.entries[0];
  if (held === undefined || first.index <= held.index) {
    write.entries = entries;
    write.own = undefined;
    return;
  }
  const keep = first.index - held.index;
  invariant(
    keep <= write.entries.length,
    () => `entries from ${first.index} after queued ones up to ${held.index + write.entries.length - 1} leave a gap`,
  );
  const own = write.own ?? write.entries.slice();
  own.length = keep;
  for (const entry of entries) own.push(entry);
  write.own = own;
  write.entries = own;
}

function asGroupWrite(group: number, write: PendingWrite): GroupWrite {
  return {
    group,
    ...(write.removed ? { removed: true } : {}),
    snapshotMark: write.snapshotMark,
    ...(write.resetLog ? { resetLog: true } : {}),
    hardState: write.hardState,
    ...(write.entries.length === 0 ? {} : { entries: write.entries }),
    ...(write.compactTo === 0 ? {} : { compactTo: write.compactTo }),
  };
}
