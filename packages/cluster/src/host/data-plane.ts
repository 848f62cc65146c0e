import type { FlotillaError } from '@flotilla/errors';
import type { LogEngine, LogEngineStats, SnapshotMark, SnapshotStore } from '@flotilla/storage';
import type { GroupSpec } from '../host/multi-raft/group-spec.js';
import type { HostedGroups } from '../host/multi-raft/hosted-groups.js';
import type { FirstSnapshots } from '../host/snapshot/first-snapshots.js';
import type { RecoveryReport } from '../host/raft-loop/group-opening.js';
import type { LoopMetrics } from '../host/raft-loop/loop-metrics.js';
import type { RaftLoopOptions } from '../host/raft-loop/raft-loop-options.js';
import { RaftLoop } from '../host/raft-loop/raft-loop.js';
import { SnapshotKeeper } from '../host/snapshot/snapshot-keeper.js';
import type { SnapshotOptions } from '../host/snapshot/snapshot-options.js';

/** Options for the data plane. Its owner closes `log`, `snapshots` and `peers`. */
export interface DataPlaneOptions extends Omit<RaftLoopOptions, 'snapshots'> {
  readonly log: LogEngine;
  readonly snapshots: SnapshotStore;
  /** When snapshots are taken, and how they are sent. */
  readonly snapshotting?: Partial<SnapshotOptions>;
}

/**
 * The Raft groups of a node and what they run on: one log for all of them, one loop, and their snapshots. It replicates
 * and applies commands. Which groups exist, and where, is decided by others: the control plane of a cluster, or the
 * caller of MultiRaft and RaftNode.
 */
export class DataPlane implements AsyncDisposable {
  readonly groups: HostedGroups;
  readonly firstSnapshots: FirstSnapshots;
  readonly #loop: RaftLoop;

  constructor(options: DataPlaneOptions) {
    const { snapshots: store, snapshotting, ...loop } = options;
    const { groups, runtime, peers } = options;
    this.groups = groups;
    this.#loop = new RaftLoop({
      ...loop,
      snapshots: new SnapshotKeeper({ runtime, peers, store, options: snapshotting }),
    });
    this.firstSnapshots = this.#loop.firstSnapshots();
  }

  /** Counters of the loop. */
  get metrics(): Readonly<LoopMetrics> {
    return this.#loop.metrics;
  }

  /** Figures of the log. */
  get logStats(): LogEngineStats {
    return this.#loop.logStats;
  }

  /** Set once the loop stopped by itself. */
  get failure(): FlotillaError | undefined {
    return this.#loop.failure;
  }

  /** Set while the disk is full: commands are refused with it. */
  get noRoom(): FlotillaError | undefined {
    return this.#loop.noRoom;
  }

  /** Whether nothing is sent to the peers, since the disk hangs or is full. */
  get isSilent(): boolean {
    return this.#loop.isSilent;
  }

  /** Recovers the log, opens `groups` and runs: see `RaftLoop.start`. */
  start(groups: readonly GroupSpec[]): Promise<RecoveryReport> {
    return this.#loop.start(groups);
  }

  /** Placement changed: learners that were not promoted are offered for promotion again. */
  reconsiderPromotions(): void {
    this.#loop.reconsiderPromotions();
  }

  /** Takes a snapshot of a group now; resolves with its mark when it is durable. */
  snapshotNow(group: number): Promise<SnapshotMark> {
    return this.#loop.snapshotNow(group);
  }

  /** Stops the loop, and waits for the write and the snapshots in flight. */
  stop(): Promise<void> {
    return this.#loop.stop();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}
