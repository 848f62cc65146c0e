import { FlotillaError } from '@flotilla/errors';
import type { Runtime, Timer } from '@flotilla/runtime';
import type { SnapshotMark, SnapshotStore, StoredSnapshot } from '@flotilla/storage';
import type { IncomingStream } from '@flotilla/transport';
import type { SnapshotStreamHeader } from '@flotilla/wire';
import type { PeerNetwork } from '../peers/peer-network.js';
import type { PinnedSnapshot, StateMachine } from '../state-machine.js';
import { BackgroundPace, timeSlices } from './background-pace.js';
import { restoreInAttempts, restoreMachine } from './restore-machine.js';
import { DEFAULT_SNAPSHOT_OPTIONS, nodeLogBounds, type SnapshotOptions } from './snapshot-options.js';
import { type Received, SnapshotReceiver } from './snapshot-receiver.js';
import { type SnapshotRequest, SnapshotSender, type TransferEnd } from './snapshot-sender.js';

/** Options for a `SnapshotKeeper`. */
export interface SnapshotKeeperOptions {
  readonly runtime: Runtime;
  readonly store: SnapshotStore;
  readonly peers: PeerNetwork;
  readonly options?: Partial<SnapshotOptions> | undefined;
  /** Aborts when the loop stops or fails. After that, the store is not changed. */
  readonly signal: AbortSignal;
}

/** `urgent`: requests wait for the work, as during a start or a split. `background`: it yields to them. */
export type Priority = 'urgent' | 'background';

/**
 * Moves the bytes of snapshots: from a state machine to the disk and back, to other nodes and from them. When, and in which order, the loop decides
 * (`LoopSnapshots`). For one group it writes, receives and prunes one after the other.
 */
export class SnapshotKeeper {
  readonly options: SnapshotOptions;
  readonly #runtime: Runtime;
  readonly #signal: AbortSignal;
  readonly #paces: Readonly<Record<Priority, BackgroundPace>>;
  readonly #store: SnapshotStore;
  readonly #sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;
  readonly #newest = new Map<number, StoredSnapshot>();
  #sweeping: Timer | undefined;

  constructor({ runtime, store, peers, options, signal }: SnapshotKeeperOptions) {
    this.options = { ...DEFAULT_SNAPSHOT_OPTIONS, ...nodeLogBounds(runtime.memory?.()), ...options };
    // The urgent pace is never told about requests, so it never rests.
    this.#paces = { urgent: new BackgroundPace(runtime, signal), background: new BackgroundPace(runtime, signal) };
    this.#runtime = runtime;
    this.#signal = signal;
    this.#store = store;
    const parts = { runtime, store, options: this.options };
    this.#sender = new SnapshotSender({ ...parts, peers, newest: (group) => this.#newest.get(group) });
    this.#receiver = new SnapshotReceiver(parts);
  }

  /** The newest complete snapshot of every group on this node. Removes partial files that are too old to be resumed, now and from time to time. */
  async load(failed: (error: unknown) => void): Promise<ReadonlyMap<number, StoredSnapshot>> {
    await this.#store.sweepPartials(this.options.orphanPartialMaxAgeMs);
    this.#signal.throwIfAborted();
    for (const stored of await this.#store.list()) this.#newest.set(stored.group, stored);
    this.#sweepLater(failed);
    return this.#newest;
  }

  #sweepLater(failed: (error: unknown) => void): void {
    if (this.#signal.aborted) return;
    const age = this.options.orphanPartialMaxAgeMs;
    this.#sweeping = this.#runtime.setTimer(age, () => {
      this.#store.sweepPartials(age).then(() => this.#sweepLater(failed), failed);
    });
  }

  /** The node has served requests, so background work slows down. */
  served(): void {
    this.#paces.background.served();
  }

  /** Repeats a short step at the background pace, until it returns false or the node stops. */
  async inBackground(step: () => boolean): Promise<void> {
    while (!this.#signal.aborted) {
      const endStep = this.#paces.background.begin();
      if (!step()) return;
      await endStep();
    }
  }

  /** Writes a state to the disk; resolves when it is durable. Rejects with Shutdown as soon as it is not wanted any more. */
  async write(
    group: number,
    mark: SnapshotMark,
    state: PinnedSnapshot,
    priority: Priority,
    isWanted: () => boolean,
  ): Promise<StoredSnapshot> {
    const pace = this.#paces[priority];
    if (this.#signal.aborted) throw snapshotAborted();
    const writer = await this.#store.create(group, mark);
    try {
      let endStep = pace.begin();
      for await (const piece of state.read()) {
        if (this.#signal.aborted || !isWanted()) throw snapshotAborted();
        // The write runs during the rest: on a busy node, each wait takes a whole turn of the event loop.
        await Promise.all([writer.write(piece), endStep()]);
        endStep = pace.begin();
      }
      if (this.#signal.aborted) throw snapshotAborted();
    } catch (error) {
      await writer.abort();
      throw error;
    }
    const stored = await writer.commit();
    if (isWanted()) this.#newest.set(group, stored);
    return stored;
  }

  /** Restores a state machine. Rejects if the content is damaged or the loop stops; the machine then keeps its former state. */
  restore(snapshot: StoredSnapshot, machine: StateMachine, priority: Priority): Promise<void> {
    const pace = this.#paces[priority];
    return restoreInAttempts(this.#runtime, this.#signal, () => {
      const content = this.#store.read(snapshot);
      const chunks = machine.restoresInSlices === true ? timeSlices(content, pace) : content;
      return restoreMachine(machine, chunks, this.#signal);
    });
  }

  /** Sends a group's newest snapshot to a peer. Resolves to undefined if another transfer takes its place. */
  send(request: SnapshotRequest): Promise<TransferEnd | undefined> {
    return this.#sender.send(request);
  }

  /** Index of the oldest snapshot of the group that is being sent; Infinity: none is. */
  oldestSending(group: number): number {
    return this.#sender.oldestSending(group);
  }

  /** Writes what a peer sends to the disk, after what an interrupted transfer left; resolves when it is verified and durable. */
  async receive(header: SnapshotStreamHeader, mark: SnapshotMark, stream: IncomingStream): Promise<Received> {
    const received = await this.#receiver.receive(header, mark, stream);
    if (received.kind === 'complete') this.#newest.set(header.group, received.stored);
    return received;
  }

  /** Removes the snapshots of a group below `index`, except those that are being sent. */
  async prune(group: number, index: number): Promise<void> {
    if (this.#signal.aborted) return;
    await this.#store.prune(group, { below: Math.min(index, this.oldestSending(group)) });
  }

  /** Aborts the transfers of a group. */
  abortTransfers(group: number): void {
    this.#sender.drop(group);
    this.#receiver.drop(group);
  }

  /** Removes all snapshots of a group. */
  async removeAll(group: number): Promise<void> {
    this.#signal.throwIfAborted();
    this.#newest.delete(group);
    await this.#store.prune(group, { all: true });
  }

  /** Aborts all transfers; resolves when nothing is being sent. */
  async stop(): Promise<void> {
    this.#sweeping?.cancel();
    this.#receiver.stop();
    await this.#sender.stop();
  }
}

/** The node stops, or the group left it. */
export function snapshotAborted(): FlotillaError<'Shutdown'> {
  return new FlotillaError('Shutdown', { message: 'the node stops; the snapshot was not taken', details: {} });
}
