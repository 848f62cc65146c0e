import { sum } from '@flotilla/bytes/internal';
import { invariant } from '@flotilla/errors';
import type { SnapshotMark, StoredSnapshot } from '@flotilla/storage';
import { Semaphore } from '../async/task-queues.js';
import type { Group } from '../group/group.js';
import { isOnDisk, pinChecked } from '../group/machine-checks.js';
import type { PinnedSnapshot } from '../state-machine.js';
import { appliedMark } from './applied-mark.js';
import { CatchUpPace } from './catch-up-pace.js';
import type { DiskStates } from './disk-states.js';
import { FollowerNeeds } from './follower-needs.js';
import { IdleLogs } from './idle-logs.js';
import { ShrunkStates } from './shrunk-states.js';
import { SleepingLogs } from './sleeping-logs.js';
import { logAllowance, type LogSize, sharedPolicy, type SnapshotPolicy } from './snapshot-policy.js';
import { snapshotAborted, type SnapshotContext, type SnapshotFiles } from './snapshot-files.js';
import type { SnapshotSender } from './snapshot-sender.js';
import type { TransferRoom } from './transfer-room.js';

/** Bytes of commands that stay in the log when it is released. */
const RELEASED_LOG_BYTES = 65_536;
/** Commands wait during a checkpoint, so a machine on disk gets one after at most this many bytes of them. */
const CHECKPOINT_BYTES = 8 * 1_048_576;
/** The same for one that wants a short log. */
const SHORT_LOG_BYTES = 131_072;

/**
 * Takes snapshots of a group's own state, by policy or on demand. The order: pin the state, write it, record its mark
 * in the log and compact the log in one write, then remove older snapshots. For a machine on disk, a checkpoint takes
 * the place of the first two steps.
 */
export class SnapshotTaker {
  readonly shrunk: ShrunkStates;
  /** Hears that the log of a state that has shrunk was dropped. */
  onReleased: (() => void) | undefined;
  readonly #context: SnapshotContext;
  readonly #files: SnapshotFiles;
  readonly #sender: SnapshotSender;
  readonly #disk: DiskStates;
  readonly #room: TransferRoom;
  readonly #slots: Semaphore;
  readonly #running = new Map<number, Promise<SnapshotMark>>();
  readonly #followers: FollowerNeeds;
  readonly #idle: IdleLogs;
  readonly #sleeping: SleepingLogs;
  readonly #pace: CatchUpPace<Group>;
  /** The groups in `withoutEviction`. */
  readonly #kept = new Set<number>();
  /** The log that may follow each snapshot. It is computed once, because that reads all groups. */
  readonly #allowances = new WeakMap<SnapshotMark, LogSize>();

  constructor(
    context: SnapshotContext,
    files: SnapshotFiles,
    sender: SnapshotSender,
    disk: DiskStates,
    room: TransferRoom,
  ) {
    this.#room = room;
    this.#disk = disk;
    this.#context = context;
    this.#files = files;
    this.#sender = sender;
    this.#slots = new Semaphore(context.options.takesMax);
    this.#followers = new FollowerNeeds(context.runtime);
    this.#pace = new CatchUpPace<Group>(context.runtime, context.options, sender, (group) =>
      context.groups.set.observers.commandsSlowed(group.id),
    );
    this.shrunk = new ShrunkStates(context.runtime, context.options.policy.bytesMax, (group) => this.#release(group));
    this.#sleeping = new SleepingLogs(context.runtime, (group) => this.#release(group));
    this.#idle = new IdleLogs(context.runtime, (group) => this.request(group));
  }

  /** Ends the checks for groups that have shrunk or are idle. */
  stop(): void {
    this.shrunk.stop();
    this.#idle.stop();
    this.#sleeping.stop();
  }

  /** A peer has stored the snapshot of a machine on disk, and now needs the entries after `index`. */
  delivered(group: Group, peer: number, index: number): void {
    this.#pace.delivered(group, peer, index);
  }

  /** Takes a snapshot if the policy says so. Call it after the group applied entries. */
  takeIfDue(group: Group): void {
    const policy = this.#policy;
    const entries = group.appliedIndex - (group.log.snapshotMark?.index ?? 0);
    const bytes = group.delivery.bytesSinceSnapshot;
    const isDue = entries >= policy.entriesMax || bytes >= policy.bytesMax;
    if (isOnDisk(group.machine)) return this.#checkpointIfDue(group, isDue || bytes >= CHECKPOINT_BYTES);
    if (!isDue) return;
    const snapshot = this.#files.newest.get(group.id);
    if (snapshot === undefined) return this.request(group);
    this.#takeUnlessLarge(group, snapshot.size, this.#allowanceAfter(snapshot));
  }

  #checkpointIfDue(group: Group, isDue: boolean): void {
    const { machine, log, delivery } = group;
    this.#pace.applied(group);
    if (machine.runningAhead !== undefined) this.#sleeping.applied(group);
    const { wantsCheckpoint = false, wantsShortLog = false } = machine.runningAhead ?? {};
    const storeBytes = machine.runningAhead === undefined ? 0 : (machine.bytes ?? 0);
    const isShortLogFull = wantsShortLog && delivery.bytesSinceSnapshot >= Math.max(SHORT_LOG_BYTES, storeBytes / 16);
    if (wantsCheckpoint || isShortLogFull || log.firstIndex() === 1) return this.request(group);
    if (!isDue) return;
    // A checkpoint writes the store beside the files whole, so a large store waits as it would for a snapshot.
    if (storeBytes === 0 || log.snapshotMark === undefined) return this.request(group);
    this.#takeUnlessLarge(group, storeBytes, this.#allowanceOnDisk(log.snapshotMark, storeBytes));
  }

  #takeUnlessLarge(group: Group, stateBytes: number, allowed: LogSize): void {
    const entries = group.appliedIndex - (group.log.snapshotMark?.index ?? 0);
    if (entries >= allowed.entries || group.delivery.bytesSinceSnapshot >= allowed.bytes) return this.request(group);
    this.#evictIfLong(group, this.#policy);
    this.#idle.postponed(group, stateBytes);
  }

  #allowanceOnDisk(checkpoint: SnapshotMark, storeBytes: number): LogSize {
    const stores = (): number[] => [...this.#context.groups.set.all()].map(({ machine }) => machine.bytes ?? 0);
    return this.#allowance(checkpoint, storeBytes, stores);
  }

  #allowanceAfter(snapshot: StoredSnapshot): LogSize {
    return this.#allowance(snapshot, snapshot.size, () => [...this.#files.newest.values()].map(({ size }) => size));
  }

  /** @param allSizes Those of the states of all groups */
  #allowance(last: SnapshotMark, stateBytes: number, allSizes: () => readonly number[]): LogSize {
    let allowed = this.#allowances.get(last);
    if (allowed === undefined) {
      const { policy, nodeEntriesMax: entries, nodeBytesMax: bytes } = this.#context.options;
      const allBytes = sum(allSizes());
      allowed = logAllowance(policy.logPercent ?? 0, stateBytes, allBytes, { entries, bytes });
      this.#allowances.set(last, allowed);
    }
    return allowed;
  }

  /** Keeps only the tail of the log in memory while a large state waits for its next snapshot. */
  #evictIfLong(group: Group, { keepEntries, keepBytes }: SnapshotPolicy): void {
    const { log } = group;
    if (log.length <= 2 * keepEntries && log.bytes <= 2 * keepBytes) return;
    // A snapshot that is being written is of use to a peer only with the entries after it.
    if (this.#running.has(group.id) || this.#kept.has(group.id) || group.delivery.isInstalling) return;
    const unneeded = Math.min(droppableIndex(group), this.#followers.neededAfter(group), this.#pace.neededAfter(group));
    if (unneeded >= log.firstIndex()) log.evict(Math.min(unneeded, log.compactionIndexKeeping(keepEntries, keepBytes)));
  }

  /** Keeps all entries that a group has in memory there while `work` runs. Make one call at a time for a group. */
  async withoutEviction(group: number, work: () => Promise<void>): Promise<void> {
    this.#kept.add(group);
    await work().finally(() => this.#kept.delete(group));
  }

  /** Takes a snapshot in the background, if possible, because the log is long. */
  request(group: Group): void {
    if (this.#running.has(group.id) || group.delivery.isInstalling || group.appliedIndex === 0) return;
    this.take(group).catch(() => this.#context.failed());
  }

  /** Takes a snapshot now; resolves when it and its mark are durable. */
  take(group: Group): Promise<SnapshotMark> {
    const running = this.#running.get(group.id);
    if (running !== undefined) return running;
    if (this.#context.signal.aborted) return Promise.reject(snapshotAborted());
    const taking = this.#inTurn(group, () => this.#take(group)).finally(() => this.#running.delete(group.id));
    this.#running.set(group.id, taking);
    // The commands that it has applied meanwhile may be its last for a long time. The caller hears of a failure.
    if (group.machine.runningAhead !== undefined)
      taking.then(
        (mark) => group.appliedIndex > mark.index && this.takeIfDue(group),
        () => undefined,
      );
    return taking;
  }

  /**
   * Stores a full snapshot at `index` or later, unless a usable one is there. The replica itself does not need it, so
   * an error of its `snapshot` only rejects.
   *
   * @param base That of the peer, if the snapshot need not be full. See `PartialSnapshots`
   */
  async provide(group: Group, index: number, base: number = 0): Promise<void> {
    const isStored = (): boolean => this.#files.usableFor(group, index, base) !== undefined;
    if (isOnDisk(group.machine)) {
      await this.#files.exclusive.run(group.id, async () => isStored() || this.#provideFromDisk(group, base));
    } else if (!isStored()) {
      await this.#inTurn(group, async () => isStored() || this.#provideFromMemory(group));
    }
  }

  async #provideFromDisk(group: Group, base: number): Promise<void> {
    let written: Promise<void> | undefined;
    const mark = await this.#disk.checkpoint(group, async (at) => {
      written = this.#write(group, at, 'peer', base);
      await Promise.allSettled([written]);
    });
    // The checkpoint counts even if the snapshot has failed.
    await this.#recordInLog(group, mark);
    await written;
  }

  async #provideFromMemory(group: Group): Promise<void> {
    const { mark, bytesSinceSnapshot, written } = await this.#beginWrite(group, 'peer');
    try {
      await written;
    } catch (error) {
      // Otherwise the retries would put off the routine snapshot for ever.
      group.delivery.bytesSinceSnapshot += bytesSinceSnapshot;
      throw error;
    }
    this.#idle.forget(group);
    await this.#recordInLog(group, mark);
    await this.#files.prune(group, mark.index);
  }

  /**
   * Takes a snapshot, and drops the entries up to an applied index, and the older snapshots. Resolves to false if some
   * are still needed.
   *
   * @param sparesFollowers Whether the entries that a live follower lacks count as needed
   */
  async dropThrough(group: Group, index: number, sparesFollowers: boolean): Promise<boolean> {
    const covers = (): boolean => (group.log.snapshotMark?.index ?? 0) >= index && !this.#disk.isDoubted(group.id);
    // A snapshot that is being written may be from before.
    await this.#running.get(group.id);
    if (!covers()) await this.take(group);
    return await this.#files.exclusive.run(group.id, async () => {
      const mark = group.log.snapshotMark;
      const needed = sparesFollowers ? this.#followers.neededAfter(group) : Infinity;
      const isFree = index <= Math.min(droppableIndex(group), needed, this.#sender.oldestSending(group.id));
      if (group.state !== 'running' || group.delivery.isInstalling || mark === undefined || !covers() || !isFree)
        return false;
      // Entries that have only left the memory are still needed on the disk.
      await this.#compactLog(group, mark, Math.max(index, Math.min(mark.index, group.log.firstIndex() - 1)));
      await this.#files.prune(group, mark.index);
      return true;
    });
  }

  /** Replaces the snapshot of a state that has shrunk, and drops the log entries that the policy would keep. */
  async #release(group: Group): Promise<void> {
    // A snapshot that is being written may be of the large state.
    await this.#running.get(group.id);
    await this.take(group);
    await this.#files.exclusive.run(group.id, async () => {
      const mark = group.log.snapshotMark;
      if (
        this.#context.signal.aborted ||
        group.state !== 'running' ||
        group.delivery.isInstalling ||
        mark === undefined
      )
        return;
      const cut = this.#compactionIndex(group, mark.index, { ...this.#policy, keepBytes: RELEASED_LOG_BYTES });
      if (cut >= group.log.firstIndex()) await this.#compactLog(group, mark, cut);
    });
    this.onReleased?.();
  }

  #inTurn<T>(group: Group, take: () => Promise<T>): Promise<T> {
    const { exclusive } = this.#files;
    // A checkpoint may wait long for a snapshot of its group. If it held a slot meanwhile, other groups would wait too.
    if (isOnDisk(group.machine)) return exclusive.run(group.id, () => this.#slots.run(take));
    return this.#slots.run(() => exclusive.run(group.id, take));
  }

  async #take(group: Group): Promise<SnapshotMark> {
    let mark = this.#markOf(group);
    if (group.log.snapshotMark?.index === mark.index && !this.#disk.isDoubted(group.id)) return group.log.snapshotMark;
    this.#idle.forget(group);
    if (isOnDisk(group.machine)) mark = await this.#disk.checkpoint(group);
    else mark = await this.#beginWrite(group, 'own').then((begun) => begun.written.then(() => begun.mark));
    await this.#recordInLog(group, mark);
    await this.#files.prune(group, mark.index);
    return mark;
  }

  /** Pins a state in memory between two batches. */
  #beginWrite(
    group: Group,
    use: 'own' | 'peer',
  ): Promise<{ readonly mark: SnapshotMark; readonly bytesSinceSnapshot: number; readonly written: Promise<void> }> {
    return group.turns.alone(() => {
      const mark = this.#markOf(group);
      return { mark, bytesSinceSnapshot: group.delivery.bytesSinceSnapshot, written: this.#write(group, mark, use) };
    });
  }

  #markOf(group: Group): SnapshotMark {
    const refusal = this.#context.signal.aborted ? snapshotAborted() : group.refusal();
    if (refusal !== undefined) throw refusal;
    return appliedMark(group);
  }

  /**
   * Pins the state at once, and writes it.
   *
   * @param use `own`: it frees the log, and an error of the state machine stops the group. `peer`: the replica can do
   * without it, so it must leave room for the log
   */
  async #write(group: Group, mark: SnapshotMark, use: 'own' | 'peer', base: number = 0): Promise<void> {
    group.delivery.bytesSinceSnapshot = 0;
    const pin = (): PinnedSnapshot =>
      pinChecked(group.machine, (error) => use === 'own' && group.fail(error, 'taking a snapshot'));
    const checked = group.machine.runningAhead?.partialSnapshots?.since(base, pin) ?? pin();
    const pinned = use === 'peer' ? this.#room.limited(group.id, checked) : checked;
    try {
      const stored = await this.#files.write(group.id, mark, pinned, 'background', () => group.state === 'running');
      this.#files.bases.set(stored, base);
    } finally {
      pinned.release();
    }
  }

  /** Records the snapshot in the log and compacts the log; resolves when both are durable. */
  #recordInLog(group: Group, mark: SnapshotMark): Promise<void> {
    const newest = group.log.snapshotMark?.index ?? 0;
    if (group.state !== 'running' || mark.index <= newest) return Promise.resolve();
    const policy = this.#policy;
    group.log.snapshotTaken(mark);
    const kept = this.#keptForFollowersAfter(group, policy);
    // Checkpoints are frequent, so a follower may be several of them behind.
    const unneeded = Math.min(mark.index, isOnDisk(group.machine) ? kept : Math.max(newest, kept));
    // A state on disk need not have begun empty. Without the first entry, every new replica gets a snapshot.
    const least = isOnDisk(group.machine) ? Math.min(1, droppableIndex(group)) : 0;
    return this.#compactLog(group, mark, Math.max(least, this.#compactionIndex(group, unneeded, policy)));
  }

  /** A slow follower may keep `bytesMax` from being compacted, unless the policy has fixed limits. */
  #keptForFollowersAfter(group: Group, { logPercent = 0, bytesMax }: SnapshotPolicy): number {
    if (logPercent === 0) return Infinity;
    return Math.max(this.#followers.neededAfter(group), group.log.compactionIndexKeeping(Infinity, bytesMax));
  }

  #compactLog(group: Group, mark: SnapshotMark, cut: number): Promise<void> {
    const { appends, loop } = this.#context;
    invariant(cut <= mark.index, 'only entries that a snapshot covers leave the disk');
    group.log.compact(cut);
    // Followers get their entries from the memory, so a disk that has little room need not keep those.
    const isShort = group.machine.runningAhead?.wantsShortLog === true;
    const shortCut = isShort ? group.log.compactionIndexKeeping(Infinity, RELEASED_LOG_BYTES) : 0;
    appends.addSnapshotMark(group.id, mark, Math.max(cut, Math.min(shortCut, mark.index, droppableIndex(group))));
    const durable = appends.untilDurable();
    // A peer that waits for a snapshot gets it after its next heartbeat response.
    group.wake();
    loop.wake();
    return durable;
  }

  /**
   * The index up to which to compact: not past the entries that a transfer needs, unless the log has grown too long.
   * The limit comes from the node's budget for a machine on disk, and from the policy for any other.
   */
  #compactionIndex(group: Group, index: number, policy: SnapshotPolicy): number {
    const cut = Math.min(
      index,
      droppableIndex(group),
      group.log.compactionIndexKeeping(policy.keepEntries, policy.keepBytes),
    );
    const isLong = isOnDisk(group.machine)
      ? this.#pace.mustDropLog(group)
      : group.log.bytes > 4 * (policy.bytesMax + policy.keepBytes);
    return isLong ? cut : Math.min(cut, this.#pace.neededAfter(group));
  }

  get #policy(): SnapshotPolicy {
    const { policy, nodeBytesMax, nodeEntriesMax } = this.#context.options;
    return sharedPolicy(policy, nodeBytesMax, Math.max(1, this.#context.groups.groupCount), nodeEntriesMax);
  }
}

/**
 * The index up to which the local replica no longer needs its log. The core counts a batch as applied only once all of
 * it is, and before a campaign it searches the entries after that for membership changes.
 */
function droppableIndex({ appliedIndex, raw }: Group): number {
  return Math.min(appliedIndex, raw.applied);
}
