import { notReady } from '@flotilla/errors/internal';
import { onAbort } from '@flotilla/runtime';
import { abortable, atMost } from '../host/async/waits.js';
import { groupNotFound, nodeStops } from '../host/errors.js';
import type { Group } from '../host/group/group.js';
import { isOnDisk, pinChecked } from '../host/group/machine-checks.js';
import { appliedMark } from '../host/snapshot/applied-mark.js';
import { paced } from '../host/snapshot/background-pace.js';
import type { Snapshots } from '../host/snapshot/snapshots.js';
import { knowsSplits } from '../host/split/group-splits.js';
import type { ClusterNode } from './cluster-node.js';
import { diskForksOf } from './split/disk-forks.js';

/** The applied entry of a replica. Replicas at the same position have the same state. */
export interface ReplicaPosition {
  readonly incarnation: number;
  readonly term: number;
  readonly index: number;
  /** How often the group has been split. */
  readonly splits: number;
}

/** Reads a pinned state. Each chunk is valid until the next. */
type StateReader = (chunks: AsyncIterable<Uint8Array>) => Promise<void>;

/** A replica that takes no snapshot and no checkpoint, so that its state can be pinned without a wait. */
export class ReservedReplica {
  readonly #group: Group;
  readonly #snapshots: Snapshots;
  /** Aborts when the reservation ends, or the node stops. */
  readonly #signal: AbortSignal;
  /** Resolves when the pinned state is released. */
  #released: Promise<unknown> | undefined;

  private constructor(group: Group, snapshots: Snapshots, signal: AbortSignal) {
    this.#group = group;
    this.#snapshots = snapshots;
    this.#signal = signal;
  }

  /**
   * Waits for the snapshots and checkpoints that are under way. Rejects with GroupNotFound, Shutdown or the reason of
   * the signal.
   *
   * @param signal Ends the reservation and its copy
   */
  static async reserve(node: ClusterNode, id: number, signal: AbortSignal): Promise<ReservedReplica> {
    const { groups, snapshots } = node.internals().requireMember().data;
    const [group, stopping] = [groups.set.get(id), snapshots.context.signal];
    if (group === undefined) throw groupNotFound(id);
    if (stopping.aborted) throw nodeStops();
    signal.throwIfAborted();
    const reservation = new AbortController();
    const replica = new ReservedReplica(group, snapshots, reservation.signal);
    const [reserved, ended] = [Promise.withResolvers<ReservedReplica>(), Promise.withResolvers<void>()];
    function end(reason: unknown): void {
      for (const unwatch of watches) unwatch();
      reservation.abort(reason);
      reserved.reject(reason);
      ended.resolve();
    }
    const watches = [onAbort(signal, () => end(signal.reason)), onAbort(stopping, () => end(nodeStops()))];
    void snapshots.files.exclusive.run(id, async () => {
      reserved.resolve(replica);
      await ended.promise;
      await replica.#released;
    });
    return await reserved.promise;
  }

  /** Whether its state may still have data of vShards that have left. */
  get hasLeftovers(): boolean {
    return diskForksOf(this.#group.machine)?.hasLeftovers === true;
  }

  /** @throws {FlotillaError} if the reservation has ended, or the replica has no usable state */
  position(): ReplicaPosition {
    this.#checkUsable();
    const { machine, incarnation } = this.#group;
    const { index, term } = appliedMark(this.#group);
    return { incarnation, term, index, splits: knowsSplits(machine) ? machine.splits.splits.length : 0 };
  }

  /**
   * Pins the state before any further command is applied, and releases it when `read` has ended. Call it once. An error
   * of the machine's `snapshot` only rejects. So does the end of the reservation, even if the machine hangs.
   *
   * @param index Rejects with NotReady if the state is at another one
   */
  async copy(index: number, read: StateReader): Promise<void> {
    try {
      await abortable(this.#signal, () => this.#copy(index, read));
    } finally {
      await this.#released;
    }
  }

  async #copy(index: number, read: StateReader): Promise<void> {
    const [group, { disk, taker }] = [this.#group, this.#snapshots];
    this.#checkUsable();
    if (!isOnDisk(group.machine)) {
      // The wrapper ends the turn at once, so that commands do not wait for the reader.
      const { reading } = await group.turns.alone(() => ({
        reading: this.#pinAndRead(group.appliedIndex, index, read),
      }));
      return await reading;
    }
    // A checkpoint would first append the commands that wait, once the caller has ended its own pause.
    const pause = group.isLeader ? group.requests.pauseProposals() : undefined;
    try {
      await disk.checkpoint(group, (mark) => {
        pause?.release();
        return this.#pinAndRead(mark.index, index, read);
      });
    } finally {
      pause?.release();
      // This checkpoint has reset the count of bytes that makes the next one due, but has not cut the log.
      if (group.state === 'running') taker.request(group);
    }
  }

  #pinAndRead(index: number, wanted: number, read: StateReader): Promise<void> {
    const reading = this.#read(index, wanted, read);
    this.#released = reading.catch(() => undefined);
    return reading;
  }

  async #read(index: number, wanted: number, read: StateReader): Promise<void> {
    const { id, machine } = this.#group;
    this.#checkUsable();
    if (index !== wanted) throw notReady(`group ${id} has applied further entries before its state was pinned`);
    const checked = pinChecked(machine, () => undefined);
    const { room, files } = this.#snapshots;
    const pinned = room.limited(id, paced(checked, files.paces.background));
    try {
      await read(this.#whileUsable(pinned.read()));
    } finally {
      pinned.release();
    }
  }

  async *#whileUsable(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
    const reader = chunks[Symbol.asyncIterator]();
    try {
      for (;;) {
        const next = await abortable(this.#signal, () => reader.next());
        // This also holds at the end, since a machine that was closed meanwhile may have ended its stream early.
        this.#checkUsable();
        if (next.done === true) return;
        yield next.value;
      }
    } finally {
      // A healthy stream closes its files before its state is released. One that has stalled is abandoned.
      await atMost(this.#snapshots.context.runtime, async () => await reader.return?.());
    }
  }

  #checkUsable(): void {
    this.#signal.throwIfAborted();
    const refusal = this.#group.refusal();
    if (refusal !== undefined) throw refusal;
  }
}
