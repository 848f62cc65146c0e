import { type FlotillaError, shutdown } from '@flotilla/errors/internal';
import type { Runtime, Timer } from '@flotilla/runtime';
import type { LogEngineStats, MachineFolders, SnapshotMark, SnapshotStore, StoredSnapshot } from '@flotilla/storage';
import { KeyedMutex } from '../async/task-queues.js';
import { abortable } from '../async/waits.js';
import type { GroupDriver } from '../group-set/group-set.js';
import type { HostedGroups } from '../group-set/hosted-groups.js';
import type { Group } from '../group/group.js';
import { isOnDisk, pinChecked } from '../group/machine-checks.js';
import type { AppendQueue } from '../log/append-queue.js';
import type { EpochMark, PeerNetwork } from '../peers/peer-network.js';
import type { PinnedSnapshot, StateMachine } from '../state-machine.js';
import { appliedMark } from './applied-mark.js';
import { BackgroundPace, paced, timeSlices } from './background-pace.js';
import { restoreInAttempts, restoreMachine } from './restore-machine.js';
import type { SnapshotOptions } from './snapshot-options.js';
import { StreamedSnapshot } from './streamed-snapshot.js';

/** The parts of a node that its snapshots work with. */
export interface SnapshotContext {
  readonly runtime: Runtime;
  readonly groups: HostedGroups;
  readonly store: SnapshotStore;
  readonly machineFolders: MachineFolders | undefined;
  /** Names this node and its data folder in checkpoints. */
  readonly owner: string;
  readonly options: SnapshotOptions;
  readonly peers: PeerNetwork;
  readonly epoch: EpochMark;
  readonly appends: AppendQueue;
  readonly logStats: () => LogEngineStats;
  readonly loop: Pick<GroupDriver, 'refusal' | 'wake'>;
  /** Whether the disk hangs or is full. The node then sends nothing, so that its groups get other leaders. */
  readonly isSilent: () => boolean;
  /** Aborts when the loop stops or fails. After that, the store is not changed. */
  readonly signal: AbortSignal;
  /** Counts a snapshot that could not be taken, sent or removed. */
  readonly failed: () => void;
}

/** `urgent`: requests wait for the work, as during a start or a split. `background`: it yields to them. */
export type Priority = 'urgent' | 'background';

/** The stored snapshots of a node: writes them, restores state machines from them, and removes them. */
export class SnapshotFiles {
  /** Runs the changes to one group's snapshots in order. Sending only reads, and does not need it. */
  readonly exclusive: KeyedMutex = new KeyedMutex();
  /** The newest complete snapshot of each group. */
  readonly newest: Map<number, StoredSnapshot> = new Map();
  readonly paces: Readonly<Record<Priority, BackgroundPace>>;
  readonly #context: SnapshotContext;
  readonly #oldestSending: (group: number) => number;
  /** They stay on the disk until a new snapshot has replaced them. */
  readonly #unreadable = new WeakSet<StoredSnapshot>();
  /** See `PartialSnapshots`. That of one from a peer, or from before the start, is unknown. */
  readonly bases: WeakMap<StoredSnapshot, number> = new WeakMap();
  /** The bytes so far of the snapshots that are being written, by group. */
  readonly #writtenBytes = new Map<number, number>();
  #sweeping: Timer | undefined;

  /** @param oldestSending The lowest index of a group's snapshots that are being sent */
  constructor(context: SnapshotContext, oldestSending: (group: number) => number) {
    const { runtime, signal } = context;
    this.#context = context;
    this.#oldestSending = oldestSending;
    // Only the background pace learns of requests, so urgent work never pauses.
    this.paces = { urgent: new BackgroundPace(runtime, signal), background: new BackgroundPace(runtime, signal) };
  }

  /** Fills `newest`. Removes partial files that are too old to be resumed, now and periodically. */
  async load(): Promise<void> {
    const { store, options, signal } = this.#context;
    await store.sweepPartials(options.orphanPartialMaxAgeMs);
    signal.throwIfAborted();
    for (const stored of await store.list()) this.newest.set(stored.group, stored);
    for (const group of this.newest.keys()) await this.reload(group);
    this.#scheduleSweep();
  }

  /** Gives a group's newest snapshot another chance, if the store has taken it for damaged. */
  async reload(group: number): Promise<void> {
    const known = this.newest.get(group);
    const stored = known && (await this.#context.store.reload?.(known));
    if (stored !== undefined && this.newest.get(group) === known) this.newest.set(group, stored);
  }

  #scheduleSweep(): void {
    const { runtime, store, options, signal, failed } = this.#context;
    if (signal.aborted) return;
    const age = options.orphanPartialMaxAgeMs;
    this.#sweeping = runtime.setTimer(age, () => {
      store.sweepPartials(age).then(() => this.#scheduleSweep(), failed);
    });
  }

  /** Slows background work after requests were served, unless the logs are so long that proposals may be refused. */
  yieldToRequests(): void {
    const { groups, options } = this.#context;
    if (groups.set.logBytes <= options.nodeBytesMax / 2) this.paces.background.served();
  }

  /** Repeats a short step at the background pace, until it returns false or the node stops. */
  async inBackground(step: () => boolean | Promise<boolean>): Promise<void> {
    while (!this.#context.signal.aborted) {
      const endStep = this.paces.background.begin();
      if (!(await step())) return;
      await endStep();
    }
  }

  /** Writes a state to the disk; resolves when it is durable. Rejects with Shutdown once it is no longer wanted. */
  async write(
    group: number,
    mark: SnapshotMark,
    state: PinnedSnapshot,
    priority: Priority,
    isWanted: () => boolean = () => true,
  ): Promise<StoredSnapshot> {
    const { store, signal } = this.#context;
    const pace = this.paces[priority];
    if (signal.aborted) throw snapshotAborted();
    const writer = await store.create(group, mark);
    try {
      let endStep = pace.begin();
      for await (const piece of state.read()) {
        if (signal.aborted || !isWanted()) throw snapshotAborted();
        // The write runs during the rest: on a busy node, each wait takes a whole turn of the event loop.
        await Promise.all([writer.write(piece), endStep()]);
        this.#writtenBytes.set(group, writer.offset);
        endStep = pace.begin();
      }
      if (signal.aborted) throw snapshotAborted();
    } catch (error) {
      await writer.abort();
      throw error;
    } finally {
      this.#writtenBytes.delete(group);
    }
    const stored = await writer.commit();
    if (isWanted()) this.newest.set(group, stored);
    return stored;
  }

  /**
   * Pins the state of a machine that may run ahead, for one peer. Nothing is written.
   *
   * @param base That of the peer. See `PartialSnapshots`
   */
  stream(group: Group, base: number): StreamedSnapshot {
    const refusal = group.refusal();
    if (refusal !== undefined) throw refusal;
    const partial = group.machine.runningAhead?.partialSnapshots;
    const id = Math.floor(this.#context.runtime.random() * 2 ** 32);
    const title = { ...appliedMark(group), id, base, restoredBytes: partial?.restoredBytes(base) ?? 0 };
    const pin = (): PinnedSnapshot => pinChecked(group.machine, () => undefined);
    return new StreamedSnapshot(title, paced(partial?.since(base, pin) ?? pin(), this.paces.background));
  }

  /** How far the snapshot of a group is that is being written. */
  writtenBytes(group: number): number {
    return this.#writtenBytes.get(group) ?? 0;
  }

  /** The newest snapshot of a group, unless it is older than `index`, or `read` has failed on it. */
  usable(group: number, index: number): StoredSnapshot | undefined {
    const stored = this.newest.get(group);
    return stored !== undefined && stored.index >= index && !this.#unreadable.has(stored) ? stored : undefined;
  }

  /** The same, if it also has all that a peer with this base lacks. */
  usableFor({ id, machine }: Group, index: number, base: number): StoredSnapshot | undefined {
    const stored = this.usable(id, index);
    const mayBePartial = machine.runningAhead?.partialSnapshots !== undefined;
    return stored && (this.bases.get(stored) ?? (mayBePartial ? Infinity : 0)) <= base ? stored : undefined;
  }

  /** Streams a snapshot from `offset`; each piece is valid until the next. After an error it is not usable any more. */
  async *read(snapshot: StoredSnapshot, offset: number): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      yield* this.#context.store.read(snapshot, { offset, reuse: true });
    } catch (error) {
      this.#unreadable.add(snapshot);
      throw error;
    }
  }

  /**
   * Restores a state machine. Rejects if the content is damaged or the loop stops; the machine then keeps its state.
   */
  restore(snapshot: StoredSnapshot, machine: StateMachine, priority: Priority): Promise<void> {
    const { runtime, store, signal } = this.#context;
    const restore = (): Promise<void> => {
      const content = store.read(snapshot);
      const chunks = machine.restoresInSlices === true ? timeSlices(content, this.paces[priority]) : content;
      return restoreMachine(machine, chunks, signal);
    };
    return restoreInAttempts(runtime, signal, () => abortable(signal, restore));
  }

  /**
   * Removes the snapshots that a replica does not need once its state at `index` is durable, except those that are
   * being sent. A machine on disk has its checkpoint, so it does not need the one at `index` either.
   */
  async prune({ id, machine }: Group, index: number): Promise<void> {
    const { store, signal } = this.#context;
    const below = Math.min(isOnDisk(machine) ? index + 1 : index, this.#oldestSending(id));
    if ((this.newest.get(id)?.index ?? Infinity) < below) this.newest.delete(id);
    if (!signal.aborted) await store.prune(id, { below });
  }

  /** Does the same in the background. */
  pruneSoon(group: Group, index: number): void {
    this.exclusive.run(group.id, () => this.prune(group, index)).catch(this.#context.failed);
  }

  /** Removes the snapshots of a group that are older than its newest. */
  async removeOlder(group: number): Promise<void> {
    const { store, signal } = this.#context;
    const newest = this.newest.get(group);
    if (newest !== undefined && !signal.aborted) await store.prune(group, { below: newest.index });
  }

  /** Removes all snapshots of a group. */
  async removeAll(group: number): Promise<void> {
    this.#context.signal.throwIfAborted();
    this.newest.delete(group);
    await this.#context.store.prune(group, { all: true });
  }

  /** Resolves when no write is in flight. */
  stop(): Promise<void> {
    this.#sweeping?.cancel();
    return this.exclusive.idle();
  }
}

/** The node stops, or the group was removed from it. */
export function snapshotAborted(): FlotillaError<'Shutdown'> {
  return shutdown('the node stops; the snapshot was not taken');
}
