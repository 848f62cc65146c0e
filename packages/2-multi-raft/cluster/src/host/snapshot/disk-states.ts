import { decode, encode } from '@flotilla/bytes/internal';
import { invalidConfig, isBytes, isFlotillaError, notReady, shown } from '@flotilla/errors/internal';
import { delay } from '@flotilla/runtime';
import type { MachineFolders, SnapshotMark, StoredSnapshot } from '@flotilla/storage';
import { KeyedMutex } from '../async/task-queues.js';
import { atMost } from '../async/waits.js';
import type { Group } from '../group/group.js';
import { type DiskMachine, isOnDisk } from '../group/machine-checks.js';
import { turnsOf } from '../group/machine-turns.js';
import { appliedMark } from './applied-mark.js';
import { CHECKPOINT_RECORD } from './checkpoint-record.js';
import { checkNotForeign, type OpenedState } from './disk-recovery.js';
import { restoreInAttempts, restoreMachine } from './restore-machine.js';
import type { SnapshotContext } from './snapshot-files.js';

/** Pause before an installation is repeated on a full disk, in ms. */
const FULL_DISK_PAUSE_MS = 2_000;

/**
 * Opens, checkpoints and closes the state machines that keep their state on disk (thesis, section 5.2). The calls on
 * one machine never overlap, and no command is applied during one, unless the machine may run ahead.
 */
export class DiskStates {
  readonly #context: SnapshotContext;
  readonly #turns = new KeyedMutex();
  readonly #open = new Map<number, DiskMachine>();
  /** A machine whose checkpoint has failed may have lost commands, so it gets no record until it is opened anew. */
  readonly #broken = new WeakSet<DiskMachine>();
  /**
   * The folders that are known to hold only the replica's own state. `new`: it was empty, and has no checkpoint yet.
   * Any other folder may hold the only copy of something, and is set aside instead of removed.
   */
  readonly #owned = new Map<number, 'new' | 'checkpointed'>();
  readonly #doubted = new Set<number>();

  constructor(context: SnapshotContext) {
    this.#context = context;
  }

  /** Notes that the checkpoint with which the state was opened may not be durable. The next one ends the doubt. */
  doubtCheckpoint(group: number): void {
    this.#doubted.add(group);
  }

  /** Whether a new checkpoint must precede any cut of the log. */
  isDoubted(group: number): boolean {
    return this.#doubted.has(group);
  }

  /** @throws InvalidConfig if the storage has no folders for machines */
  requireFolders(): MachineFolders {
    const { machineFolders } = this.#context;
    if (machineFolders !== undefined) return machineFolders;
    throw invalidConfig(
      'storage',
      'has no machineFolders, which a state machine on disk needs. Give the node a real folder',
    );
  }

  /**
   * Opens a machine on the folder of its group, after it has closed the group's earlier machine.
   *
   * @param knownFolder The path from an earlier opening. The folder then stays marked as leaving, if it is
   */
  open(group: number, machine: DiskMachine, knownFolder?: string): Promise<OpenedState> {
    return this.#turns.run(group, () => this.#openMachine(group, machine, knownFolder));
  }

  async #openMachine(group: number, machine: DiskMachine, knownFolder?: string): Promise<OpenedState> {
    const { owner, signal } = this.#context;
    await this.#close(group);
    signal.throwIfAborted();
    if (!turnsOf(machine).isFree)
      throw notReady(`the state machine of group ${group} is still busy with an earlier call`);
    if (this.#owned.get(group) !== 'new') this.#owned.delete(group);
    const folder = knownFolder ?? (await this.requireFolders().open(group));
    this.#open.set(group, machine);
    this.#broken.delete(machine);
    const bytes: unknown = await machine.open({ group, folder });
    if (bytes !== undefined && !isBytes(bytes))
      throw new TypeError(`open must resolve to the bytes of the last checkpoint, or undefined, got ${shown(bytes)}`);
    const record = bytes && decode(CHECKPOINT_RECORD, bytes);
    const isOwn = record?.owner === owner && record.group === group;
    if (isOwn) this.#owned.set(group, 'checkpointed');
    else if (record !== undefined) this.#owned.delete(group);
    return { folder, record, isOwn };
  }

  /**
   * Opens a machine on an empty folder. What was in it is set aside, unless it is known to be the replica's own.
   *
   * @param isLeaving Marks the folder as leaving before anything is in it
   * @throws StorageCorrupt if it has the state of another replica, and the storage cannot set that aside
   */
  openEmpty(group: number, machine: DiskMachine, isLeaving = false): Promise<OpenedState> {
    return this.#turns.run(group, async () => {
      const folders = this.requireFolders();
      if (!this.#owned.has(group) && folders.setAside === undefined && (await folders.list()).includes(group)) {
        checkNotForeign(group, await this.#openMachine(group, machine));
        this.#owned.set(group, 'new');
      }
      await this.#clear(group);
      this.#owned.set(group, 'new');
      if (!isLeaving) return this.#openMachine(group, machine);
      const folder = await folders.open(group);
      await this.markLeaving(group);
      return this.#openMachine(group, machine, folder);
    });
  }

  /**
   * Does the same for a replica whose machine has found its folder damaged, and that is to restore a snapshot of this
   * size. The folder is removed if it would take the room for that, and for the snapshot of the next rebuild.
   */
  async openForRebuild(group: number, machine: DiskMachine, bytes: number): Promise<OpenedState> {
    // If the disk cannot be measured, the folder is kept.
    const usage = await this.#context.machineFolders?.usage?.().catch(() => undefined);
    if (usage !== undefined && usage.freeBytes < 2 * bytes) this.#owned.set(group, 'checkpointed');
    return await this.openEmpty(group, machine);
  }

  /** Opens the machine of a new replica, which applies nothing until then. */
  added(group: Group): void {
    const { id, machine } = group;
    if (!isOnDisk(machine)) return;
    group.delivery.isPaused = true;
    this.openEmpty(id, machine).then(
      () => resume(group),
      (error: unknown) => group.fail(error, 'opening its state'),
    );
  }

  /**
   * Makes the state of a running replica durable. A full disk only rejects; any other error also stops the group.
   *
   * @param withState Starts before the next command is applied. No other checkpoint begins until it has ended
   */
  checkpoint(group: Group, withState?: (mark: SnapshotMark) => Promise<void>): Promise<SnapshotMark> {
    return this.#turns.run(group.id, async () => {
      const refusal = group.refusal();
      if (refusal !== undefined) throw refusal;
      if (group.machine.runningAhead !== undefined) {
        const mark = appliedMark(group);
        group.delivery.bytesSinceSnapshot = 0;
        const steps = [this.#storeRunning(group, mark), withState?.(mark)];
        await Promise.allSettled(steps);
        await Promise.all(steps);
        return mark;
      }
      // Reads wait for all that is committed. They go on only if nothing is committed while the delivery is paused.
      group.flushRequests();
      const pause = group.isLeader ? group.requests.pauseProposals() : undefined;
      let mark: SnapshotMark;
      try {
        if (pause !== undefined && pause.lastIndex > group.appliedIndex)
          await atMost(this.#context.runtime, (signal) => group.watermark.wait(pause.lastIndex, signal));
        mark = await group.turns.alone(() => pauseDelivery(group));
        await this.#storeRunning(group, mark);
      } finally {
        pause?.release();
        resume(group);
      }
      group.delivery.bytesSinceSnapshot = 0;
      await withState?.(mark);
      return mark;
    });
  }

  async #storeRunning(group: Group, mark: SnapshotMark): Promise<void> {
    try {
      await this.#store(group.id, mark);
    } catch (error) {
      if (!isFlotillaError(error, 'StorageFull')) group.fail(error, 'writing a checkpoint');
      throw error;
    }
  }

  /** Runs work while a group's machine has no checkpoint under way, and no pinned snapshot. */
  betweenCheckpoints<T>(group: number, work: () => Promise<T>): Promise<T> {
    return this.#turns.run(group, work);
  }

  /** Makes the state of a replica durable that is not running. */
  checkpointAt(group: number, mark: SnapshotMark): Promise<void> {
    return this.#turns.run(group, () => this.#store(group, mark));
  }

  /**
   * Replaces a state with a snapshot, and gives it a checkpoint. The snapshot must stay until this resolves: after a
   * crash in between, it is newer than any checkpoint of this replica, and is restored again.
   */
  restore(snapshot: StoredSnapshot, machine: DiskMachine): Promise<void> {
    const { runtime, store, signal } = this.#context;
    return this.#turns.run(snapshot.group, async () => {
      await restoreInAttempts(runtime, signal, () => restoreMachine(machine, store.read(snapshot), signal));
      await this.#store(snapshot.group, snapshot);
    });
  }

  /** Does the same for a running replica, and waits for room on a full disk while the snapshot is wanted. */
  async install(snapshot: StoredSnapshot, machine: DiskMachine, isWanted: () => boolean): Promise<void> {
    const { runtime, signal, failed } = this.#context;
    while (isWanted()) {
      try {
        return await this.restore(snapshot, machine);
      } catch (error) {
        if (!isFlotillaError(error, 'StorageFull')) throw error;
        failed();
      }
      await delay(runtime, FULL_DISK_PAUSE_MS, signal);
    }
  }

  /** Resolves when the calls on a group's machine have ended. @throws if it has lost commands in one of them */
  settled(group: number): Promise<void> {
    return this.#turns.run(group, async () => void this.#machineOf(group));
  }

  /** Lets the next start finish the removal of a replica's own folder, which it could not tell from any other. */
  async markLeaving(group: number): Promise<void> {
    const { machineFolders, failed } = this.#context;
    // A full disk must not keep a replica from leaving it.
    if (this.#owned.has(group)) await machineFolders?.markLeaving?.(group).catch(failed);
  }

  /** Closes the machine of a replica that has left this node, and frees its folder. */
  remove(group: number): Promise<void> {
    return this.#turns.run(group, () => this.#clear(group));
  }

  async #clear(group: number): Promise<void> {
    const { machineFolders: folders, groups, signal } = this.#context;
    await this.#close(group);
    signal.throwIfAborted();
    if (this.#owned.has(group)) {
      await folders?.remove(group);
    } else {
      const path = await folders?.setAside?.(group);
      if (path !== undefined) groups.set.observers.filesSetAside(group, path);
    }
    this.#owned.delete(group);
    this.#doubted.delete(group);
  }

  /** Call it in the turn in which the groups stop. Their next start then replays nothing. */
  checkpointLast(groups: Iterable<Group>): void {
    for (const group of groups) {
      if (!isOnDisk(group.machine) || group.state !== 'running' || group.delivery.isInstalling) continue;
      // In the middle of a batch, the state has no index.
      if (group.appliedIndex === (group.log.snapshotMark?.index ?? 0) || group.delivery.triedIndex > group.appliedIndex)
        continue;
      this.checkpointAt(group.id, appliedMark(group)).catch(this.#context.failed);
    }
  }

  /** Closes all machines. */
  async stop(): Promise<void> {
    await this.#turns.idle();
    await Promise.all([...this.#open.keys()].map((group) => this.#turns.run(group, () => this.#close(group))));
  }

  async #store(group: number, mark: SnapshotMark): Promise<void> {
    const machine = this.#machineOf(group);
    try {
      await machine.checkpoint(encode(CHECKPOINT_RECORD, { owner: this.#context.owner, group, mark }));
      this.#owned.set(group, 'checkpointed');
      this.#doubted.delete(group);
    } catch (error) {
      if (!isFlotillaError(error, 'StorageFull')) this.#broken.add(machine);
      throw error;
    }
  }

  #machineOf(group: number): DiskMachine {
    const machine = this.#open.get(group);
    if (machine !== undefined && !this.#broken.has(machine)) return machine;
    throw notReady(`the state of group ${group} is closed, or its last checkpoint has failed`);
  }

  async #close(group: number): Promise<void> {
    const machine = this.#open.get(group);
    this.#open.delete(group);
    if (machine === undefined) return;
    await atMost(this.#context.runtime, () => turnsOf(machine).ending(() => Promise.resolve()));
    try {
      await machine.close();
    } catch {
      // Only the last checkpoint counts, so nothing is lost.
      this.#context.failed();
    }
  }
}

/** Returns the mark of the state, which stays as it is until `resume`. */
function pauseDelivery(group: Group): SnapshotMark {
  const refusal = group.refusal();
  if (refusal !== undefined) throw refusal;
  const mark = appliedMark(group);
  group.delivery.isPaused = true;
  return mark;
}

function resume(group: Group): void {
  group.delivery.isPaused = false;
  group.wake();
}
