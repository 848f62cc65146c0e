import type { FlotillaError } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';
import type { LogEngine, LogEngineStats, SnapshotMark } from '@flotilla/storage';
import { groupNotFound, loopNotStarted, loopStartedTwice, nodeStops, turnThrew } from '../errors.js';
import type { GroupDriver, GroupSpec } from '../group-set/group-set.js';
import type { HostedGroups } from '../group-set/hosted-groups.js';
import { DEFAULT_TICK_MS } from '../group/group-options.js';
import type { Group } from '../group/group.js';
import { ReplicaHealing } from '../healing/replica-healing.js';
import { LogErasure } from '../healing/log-erasure.js';
import { StorageScrubbing } from '../healing/storage-scrubbing.js';
import { type AppendBatch, AppendQueue } from '../log/append-queue.js';
import { LogWriter } from '../log/log-writer.js';
import type { ExpectedLog } from '../log/recovery.js';
import { type EpochMark, NO_EPOCH, type PeerNetwork } from '../peers/peer-network.js';
import { ownerName } from '../snapshot/checkpoint-record.js';
import { FirstSnapshots } from '../snapshot/first-snapshots.js';
import { snapshotOptionsOf } from '../snapshot/snapshot-options.js';
import { Snapshots, type SnapshotSizes } from '../snapshot/snapshots.js';
import { ApplyRound } from './apply-round.js';
import { CollectRound } from './collect-round.js';
import { DelayedSend } from './delayed-send.js';
import { FrameIntake } from './frame-intake.js';
import { openGroups } from './group-opening.js';
import { LearnerPromoter } from './learner-promotion.js';
import { type LoopErrorKind, LoopMetrics } from './loop-metrics.js';
import { LoopTicks } from './loop-ticks.js';
import { Outbox } from './outbox.js';
import type { RaftLoopOptions } from './raft-loop-options.js';
import { TURN_BUDGET_MS, TurnScheduler } from './turn-scheduler.js';

type LoopState = 'new' | 'starting' | 'running' | 'failed' | 'stopped';

/**
 * Drives all groups of a node: one turn serves all groups that have work.
 *
 * 1. Step frames, ticks, requests and durable writes, within a time budget.
 * 2. Collect a Ready from each group with work.
 * 3. Send the messages that need no disk write, one batch per peer.
 * 4. Queue the appends. One write is in flight at a time; its responses are released in a later turn.
 * 5. Apply committed entries, group 0 first, and start the snapshots that are due.
 * 6. Promote learners that have caught up.
 */
export class RaftLoop implements AsyncDisposable {
  readonly groups: HostedGroups;
  readonly metrics: LoopMetrics = new LoopMetrics();
  /** Starts further groups from snapshots. */
  readonly firstSnapshots: FirstSnapshots;
  readonly healing: ReplicaHealing;
  readonly erasure: LogErasure;
  readonly snapshots: Snapshots;
  readonly #log: LogEngine;
  readonly #peers: PeerNetwork;
  readonly #runtime: Runtime;
  readonly #epoch: EpochMark;
  readonly #ticks: LoopTicks;
  readonly #turns: TurnScheduler;
  readonly #onFailed: ((error: FlotillaError) => void) | undefined;
  readonly #intake: FrameIntake;
  readonly #outbox: Outbox;
  readonly #appends = new AppendQueue();
  readonly #writer: LogWriter;
  readonly #applies = new ApplyRound();
  readonly #learners: LearnerPromoter;
  readonly #collecting: CollectRound;
  readonly #abort = new AbortController();
  /** Settles when the groups are open, or `start` has failed. */
  #opening: Promise<unknown> | undefined;
  #state: LoopState = 'new';
  #failure: FlotillaError | undefined;

  constructor(options: RaftLoopOptions) {
    const { groups, peers, runtime } = options;
    this.groups = groups;
    this.#log = options.log;
    this.#peers = peers;
    this.#runtime = runtime;
    this.#epoch = options.epoch ?? NO_EPOCH;
    this.#ticks = new LoopTicks(this.#runtime, options.tickMs ?? DEFAULT_TICK_MS, () => this.#turns.wake());
    this.#turns = new TurnScheduler(runtime, this.metrics, {
      isRunning: () => this.#state === 'running',
      turn: (startedAt) => this.#turn(startedAt),
      threw: (error) => this.#fail(turnThrew(error)),
      hasWork: () => this.#hasWork(),
      armTick: () => {
        if (groups.set.tickingCount > 0) this.#ticks.arm();
      },
    });
    this.#onFailed = options.onFailed;
    this.#intake = new FrameIntake({
      groups: groups.set,
      runtime,
      epoch: this.#epoch,
      metrics: this.metrics,
      peers: options.peers,
    });
    this.#writer = new LogWriter({
      log: this.#log,
      appends: this.#appends,
      runtime,
      metrics: this.metrics,
      batchDurable: (batch) => this.#batchDurable(batch),
      failed: (error) => this.#fail(error),
      silenced: (why) => this.#count(why),
      room: (error) => {
        // Quiescent groups must lose their leadership too, or they would refuse all proposals.
        if (error !== undefined) for (const group of this.groups.set.all()) group.unquiesce();
        if (error !== undefined) this.snapshots.sender.freeRoom();
        options.onRoom?.(error);
      },
    });
    this.#outbox = new Outbox(groups.set, peers, this.metrics, new DelayedSend(runtime, () => this.#turns.wake()));
    this.#learners = new LearnerPromoter(groups.set, options.promotion);
    const driver: GroupDriver = {
      refusal: () => this.#refusal(),
      wake: () => this.#turns.wake(),
      proposalRefusal: () => this.#writer.noRoom,
      persistCommit: (group) => this.#appends.addCommit(group),
      added: (group) => this.snapshots.disk.added(group),
      leaving: (group) => this.snapshots.disk.markLeaving(group),
      drop: (group) => this.#drop(group),
    };
    this.snapshots = new Snapshots({
      runtime,
      groups,
      store: options.snapshots,
      machineFolders: options.machineFolders,
      owner: ownerName(groups.nodeId, options.folderId),
      options: snapshotOptionsOf(options.snapshotting, runtime.memory?.()),
      peers,
      epoch: this.#epoch,
      appends: this.#appends,
      logStats: () => this.logStats,
      loop: driver,
      isSilent: () => this.isSilent,
      signal: this.#abort.signal,
      failed: () => this.#count('snapshot'),
    });
    this.#collecting = new CollectRound({
      groups: groups.set,
      runtime,
      metrics: this.metrics,
      outbox: this.#outbox,
      appends: this.#appends,
      applies: this.#applies,
      learners: this.#learners,
      snapshots: this.snapshots,
    });
    this.firstSnapshots = new FirstSnapshots(this.snapshots);
    this.erasure = new LogErasure(this.snapshots, this.#log);
    this.healing = new ReplicaHealing(this.snapshots, this.#log, options.rebuildPeers);
    groups.set.driver = driver;
    groups.observe({ groupStopped: () => this.#count('group_stopped') });
  }

  /** Statistics of the log. */
  get logStats(): LogEngineStats {
    return this.#log.stats();
  }

  snapshotSizesOf(group: number): SnapshotSizes {
    return this.snapshots.sizesOf(group);
  }

  /**
   * The median time of the latest writes to the log that ended after this time, in ms; undefined if there were too few.
   */
  writeMsSince(timeMs: number): number | undefined {
    return this.#writer.durations.medianSince(timeMs);
  }

  /** The bytes of appends that wait for the link to a node. */
  heldBytesFor(node: number): number {
    return this.#outbox.heldBytesFor(node);
  }

  /** Set once the loop has failed, because of its disk (StorageFailed) or a bug (Internal). */
  get failure(): FlotillaError | undefined {
    return this.#failure;
  }

  /** Set while the disk is full. Proposals are refused with it. */
  get noRoom(): FlotillaError | undefined {
    return this.#writer.noRoom;
  }

  /** Whether the node is silent because its disk hangs or is full. Host heartbeats must stop too. */
  get isSilent(): boolean {
    return this.#writer.isSilent;
  }

  /**
   * Recovers the log and snapshots, opens `groups`, and starts running. Stored data of other groups is dropped, since
   * the catalog always lists a group before its first record is written.
   *
   * Rejects with StorageCorrupt, StorageFailed or IncompatibleVersion if nothing can be read, and with Shutdown at
   * `stop`. A single damaged group is opened as stopped.
   */
  async start(groups: readonly GroupSpec[], expected: ExpectedLog = { established: [] }): Promise<void> {
    this.#abort.signal.throwIfAborted();
    if (this.#state !== 'new') throw loopStartedTwice(this.#state);
    this.#state = 'starting';
    try {
      const opening = openGroups(groups, expected, this.#log, this.snapshots);
      this.#opening = opening.catch(() => undefined);
      await opening;
      this.#abort.signal.throwIfAborted();
      this.#state = 'running';
      this.metrics.up = 1;
      this.#attachPeers();
      void new StorageScrubbing(this.snapshots, this.#log).run();
      void this.erasure.run();
      this.#turns.wake();
    } catch (error) {
      if (this.#state === 'starting') this.#state = 'stopped';
      throw error;
    } finally {
      this.#opening = undefined;
    }
  }

  #attachPeers(): void {
    this.#peers.attach({
      frames: (node, frames) => this.#received(node, frames),
      connected: () => this.#turns.wake(),
      drained: (node) => {
        this.#outbox.drained(node);
        this.#turns.wake();
      },
      broken: (node) => this.#broken(node),
      snapshotStream: (node, stream) => {
        if (this.#state === 'running') this.snapshots.installer.receive(node, stream);
        else stream.abort(nodeStops());
      },
    });
  }

  /** Offers the declined learners to `promotion` again. Call it when the placement changes. */
  reconsiderPromotions(): void {
    this.#learners.reconsider();
  }

  /** Takes a snapshot, and resolves when it is durable. @throws GroupNotFound, GroupStopped, StorageFailed, Shutdown */
  snapshotNow(group: number): Promise<SnapshotMark> {
    const held = this.groups.set.get(group);
    const refusal = this.#refusal() ?? held?.refusal();
    if (refusal !== undefined) return Promise.reject(refusal);
    return held === undefined ? Promise.reject(groupNotFound(group)) : this.snapshots.taker.take(held);
  }

  /** Fails pending requests with Shutdown, and waits for the writes in flight. Does not close log, store or peers. */
  async stop(): Promise<void> {
    if (this.#state === 'running' && !this.isSilent) {
      this.#outbox.drain(this.#epoch.current());
      this.snapshots.disk.checkpointLast(this.groups.set.all());
    }
    if (this.#state !== 'failed') this.#state = 'stopped';
    // After a restart without a quorum, nobody could tell the groups that their last entries are committed.
    const commits = this.#appends.takeCommits();
    this.#halt(undefined);
    if (commits.length > 0) this.#writer.writeLast(commits);
    await this.#writer.unlessStalled(this.#writer.writing ?? this.#opening);
    await this.snapshots.stop();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #refusal(): FlotillaError | undefined {
    switch (this.#state) {
      case 'running':
        return undefined;
      case 'new':
      case 'starting':
        return loopNotStarted();
      case 'failed':
        return this.#failure;
      case 'stopped':
        return nodeStops();
    }
  }

  #count(kind: LoopErrorKind): void {
    this.metrics.errors[kind]++;
  }

  // The turn

  #hasWork(): boolean {
    return (
      this.groups.set.dirtyCount > 0 ||
      !this.#intake.isEmpty ||
      !this.#applies.isEmpty ||
      this.#collecting.hasReleases ||
      this.#ticks.isDue
    );
  }

  #turn(startedAt: number): void {
    this.#collecting.takeReleases();
    this.#intake.stepUntil(startedAt + TURN_BUDGET_MS);
    this.#takeTick();
    this.#collecting.run(startedAt + TURN_BUDGET_MS);
    if (this.#writer.isSilent) this.#outbox.clear();
    else this.#outbox.flush(this.#epoch.current());
    this.#writer.start();
    // Applying has its own budget, so that a flood of messages cannot starve it.
    const { files, taker } = this.snapshots;
    const applyingSince = this.#runtime.now();
    const isOver = (): boolean => this.#runtime.now() - applyingSince >= TURN_BUDGET_MS;
    const applying = (group: Group): void => taker.shrunk.measure(group);
    this.#applies.run(isOver, applying, (group, entries) => {
      this.metrics.appliedEntries += entries;
      files.yieldToRequests();
      taker.takeIfDue(group);
    });
    // Applying may have queued a write: the commit index of a membership change.
    this.#writer.start();
    this.#learners.run();
  }

  #takeTick(): void {
    if (!this.#ticks.take(!this.#intake.isEmpty || this.#collecting.hasBacklog)) return;
    this.#writer.checkStall();
    this.groups.set.tick();
    this.#learners.ticked();
  }

  // The disk

  #batchDurable(batch: AppendBatch): void {
    this.#collecting.addReleases(batch.releases);
    if (this.#collecting.hasReleases) this.#turns.turnNow();
  }

  #drop(group: Group): Promise<void> {
    const refusal = this.#refusal();
    if (refusal !== undefined) return Promise.reject(refusal);
    this.#appends.addRemoval(group.id, this.groups.keptVotes?.keep(group.id, group.log.hardState));
    this.#learners.forget(group);
    const durable = this.#appends.untilDurable();
    this.#turns.wake();
    return durable.then(() => {
      this.#appends.forget(group.id);
      return this.snapshots.drop(group.id);
    });
  }

  // The network

  #received(node: number, frames: readonly Uint8Array[]): void {
    if (this.#state !== 'running') return;
    this.#intake.push(node, frames);
    this.#turns.turnNow();
  }

  #broken(node: number): void {
    if (this.#state !== 'running') return;
    this.#outbox.dropHeld(node);
    for (const group of this.groups.set.all()) {
      if (group.isLeader && group.raw.match(node) >= 0) group.reportUnreachable(node);
    }
  }

  // Stopping

  /** Handles a failed disk or a bug. Breaks all connections, so that heartbeats end and leadership moves. */
  #fail(error: FlotillaError): void {
    if (this.#state !== 'running') return;
    this.#state = 'failed';
    this.#failure = error;
    this.#count(error.code === 'Internal' ? 'internal' : 'storage');
    this.#halt(error);
    this.#peers.breakAll(error);
    this.#onFailed?.(error);
  }

  #halt(error: FlotillaError | undefined): void {
    this.#abort.abort(error ?? nodeStops());
    this.metrics.up = 0;
    this.#writer.end(error ?? nodeStops());
    this.#ticks.cancel();
    this.#intake.clear();
    this.#outbox.clear();
    this.#applies.clear();
    this.#collecting.clear();
    this.groups.set.shutdown(error);
    this.#appends.fail(error ?? nodeStops());
  }
}
