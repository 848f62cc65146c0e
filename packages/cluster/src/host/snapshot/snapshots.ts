import type { FlotillaError } from '@flotilla/errors';
import { createMessage, type Message, MessageType, type Snapshot } from '@flotilla/raft-core';
import type { Runtime } from '@flotilla/runtime';
import type { SnapshotMark, StoredSnapshot } from '@flotilla/storage';
import type { IncomingStream } from '@flotilla/transport';
import { Exclusive } from '../async/task-queues.js';
import { groupNotFound } from '../errors.js';
import type { GroupSet } from '../group-set/group-set.js';
import type { Group } from '../group/group.js';
import type { AppendQueue } from '../log/append-queue.js';
import type { EpochMark } from '../peers/peer-network.js';
import type { PinnedSnapshot, StateMachine } from '../state-machine.js';
import type { SnapshotKeeper } from './snapshot-files.js';
import { SnapshotInstallation } from './snapshot-installer.js';
import { SnapshotTaking } from './snapshot-taker.js';

/** Options for `LoopSnapshots`. */
export interface LoopSnapshotsOptions {
  readonly runtime: Runtime;
  readonly groups: GroupSet;
  readonly keeper: SnapshotKeeper;
  readonly appends: AppendQueue;
  readonly epoch: EpochMark;
  /** A snapshot could not be taken, sent or removed. */
  readonly failed: () => void;
  /** Wakes the loop. */
  readonly wake: () => void;
  /** Set while the loop does not run. */
  readonly refusal: () => FlotillaError | undefined;
}

/**
 * The order in which snapshots are taken (`SnapshotTaking`), sent, installed (`SnapshotInstallation`) and removed. The keeper only moves their bytes.
 * One thing at a time happens to the snapshots of a group; sending disturbs nothing.
 */
export class LoopSnapshots {
  readonly #options: LoopSnapshotsOptions;
  readonly #exclusive = new Exclusive();
  readonly #taking: SnapshotTaking;
  readonly #installation: SnapshotInstallation;

  constructor(options: LoopSnapshotsOptions) {
    const { groups } = options;
    this.#options = options;
    this.#taking = new SnapshotTaking({ ...options, exclusive: this.#exclusive, groupCount: () => groups.size });
    this.#installation = new SnapshotInstallation({
      ...options,
      exclusive: this.#exclusive,
      installed: (stored) => this.inUse(stored),
    });
  }

  // At start

  /** The newest complete snapshot of every group on this node. */
  load(): Promise<ReadonlyMap<number, StoredSnapshot>> {
    return this.#options.keeper.load(this.#options.failed);
  }

  /** Restores a state machine. Rejects if the content is damaged. */
  restore(snapshot: StoredSnapshot, machine: StateMachine): Promise<void> {
    return this.#options.keeper.restore(snapshot, machine, 'urgent');
  }

  /** A state machine was restored from the snapshot: removes older ones. */
  inUse({ group, index }: StoredSnapshot): void {
    const { keeper, failed } = this.#options;
    this.#exclusive.run(group, () => keeper.prune(group, index)).catch(failed);
  }

  // Pace

  /** Requests were served. Snapshots yield to them, unless the logs are so long that proposals may soon be refused. */
  served(): void {
    const { keeper, groups } = this.#options;
    if (groups.logBytes <= keeper.options.nodeBytesMax / 2) keeper.served();
  }

  /** Repeats a short step until it returns false. It shares the time that snapshots get. */
  inBackground(step: () => boolean): Promise<void> {
    return this.#options.keeper.inBackground(step);
  }

  // Taking

  /** The group is about to apply entries. */
  applying(group: Group): void {
    this.#taking.shrunk.measure(group);
  }

  /** The group applied entries: takes a snapshot if the policy says so. */
  consider(group: Group): void {
    this.served();
    this.#taking.consider(group);
  }

  /** A snapshot of the group would help: a peer needs one, or its log is long. */
  want(group: Group): void {
    this.#taking.want(group);
  }

  /** Takes a snapshot now; resolves when it and its mark are durable. */
  takeNow(id: number): Promise<SnapshotMark> {
    const group = this.#options.groups.get(id);
    const refusal = this.#options.refusal() ?? group?.refusal();
    if (refusal !== undefined) return Promise.reject(refusal);
    return group === undefined ? Promise.reject(groupNotFound(id)) : this.#taking.take(group);
  }

  /** Writes the only snapshot of a group that is not open; resolves when it is durable. */
  replace(group: number, mark: SnapshotMark, state: PinnedSnapshot): Promise<StoredSnapshot> {
    const { keeper } = this.#options;
    return this.#exclusive.run(group, async () => {
      await keeper.removeAll(group);
      return keeper.write(group, mark, state, 'urgent', () => true);
    });
  }

  /** Writes a further snapshot of a group that is not open; resolves when it is durable. Until then the older ones count. */
  add(group: number, mark: SnapshotMark, state: PinnedSnapshot): Promise<StoredSnapshot> {
    const { keeper } = this.#options;
    keeper.abortTransfers(group);
    return this.#exclusive.run(group, () => keeper.write(group, mark, state, 'urgent', () => true));
  }

  // Sending

  /** A leader's MsgSnap: sends the snapshot, then tells the core and the observers how that ended. */
  async send(group: Group, message: Message): Promise<void> {
    const { keeper, epoch, failed, groups } = this.#options;
    const end = await keeper.send({ group, message, epoch: () => epoch.current() });
    if (end === undefined) return;
    const { error, peerTerm } = end;
    const peer = message.to;
    if (peerTerm > group.raw.term) {
      group.step(createMessage({ type: MessageType.HeartbeatResp, to: group.nodeId, from: peer, term: peerTerm }));
    }
    group.reportSnapshot(peer, error === undefined ? 'success' : 'failure');
    if (error !== undefined) failed();
    groups.observers.snapshotSent(group.id, peer, error);
  }

  // Installing

  /** A peer opened a stream to send a snapshot. */
  receive(node: number, stream: IncomingStream): void {
    this.#installation.receive(node, stream);
  }

  /** The core accepted a received snapshot in this turn. */
  accepted(group: Group, snapshot: Snapshot): void {
    this.#installation.accepted(group, snapshot);
  }

  // The end

  /** Aborts a group's snapshot work, then removes all its snapshots. */
  async drop(group: number): Promise<void> {
    const { keeper } = this.#options;
    keeper.abortTransfers(group);
    await this.#exclusive.run(group, () => keeper.removeAll(group));
  }

  /** Aborts all snapshot work. Resolves when no write is in flight. */
  async stop(): Promise<void> {
    this.#taking.stop();
    await this.#options.keeper.stop();
    await this.#exclusive.idle();
  }
}
