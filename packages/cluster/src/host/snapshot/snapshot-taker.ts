import { FlotillaError, invariant } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';
import type { SnapshotMark } from '@flotilla/storage';
import { type Exclusive, Lanes } from '../async/task-queues.js';
import type { Group } from '../group/group.js';
import { pinChecked } from '../group/machine-checks.js';
import type { AppendQueue } from '../log/append-queue.js';
import { ShrunkStates } from '../snapshot/shrunk-states.js';
import { cutBehind, isSnapshotDue, sharedPolicy, type SnapshotPolicy } from '../snapshot/snapshot-policy.js';
import type { PinnedSnapshot } from '../state-machine.js';
import { snapshotAborted, type SnapshotKeeper } from './snapshot-files.js';

/** Bytes of commands that stay in the log when it is released. */
const RELEASED_LOG_BYTES = 65_536;

/** Options for `SnapshotTaking`. */
export interface SnapshotTakingOptions {
  readonly runtime: Runtime;
  readonly keeper: SnapshotKeeper;
  readonly exclusive: Exclusive;
  readonly appends: AppendQueue;
  /** Groups held. */
  readonly groupCount: () => number;
  /** Wakes the loop. */
  readonly wake: () => void;
  readonly failed: () => void;
}

/**
 * Takes snapshots of a group's own state, by policy or on demand. The order: pin the state, write it, make its mark
 * durable in the log, and with it cut the log, then remove older snapshots.
 */
export class SnapshotTaking {
  readonly shrunk: ShrunkStates;
  readonly #options: SnapshotTakingOptions;
  readonly #lanes: Lanes;
  readonly #running = new Map<number, Promise<SnapshotMark>>();
  #stopped = false;

  constructor(options: SnapshotTakingOptions) {
    this.#options = options;
    this.#lanes = new Lanes(options.keeper.options.takesMax);
    this.shrunk = new ShrunkStates(options.runtime, (group) => this.#release(group));
  }

  /** The group applied entries: takes a snapshot if the policy says so. */
  consider(group: Group): void {
    if (isSnapshotDue(group, this.#policy)) this.want(group);
  }

  /** A snapshot of the group would help: a peer needs one, or its log is long. */
  want(group: Group): void {
    if (this.#running.has(group.id) || group.isInstalling || group.appliedIndex === 0) return;
    this.take(group).catch(() => this.#options.failed());
  }

  /** Takes a snapshot now; resolves when it and its mark are durable. */
  take(group: Group): Promise<SnapshotMark> {
    const running = this.#running.get(group.id);
    if (running !== undefined) return running;
    if (this.#stopped) return Promise.reject(snapshotAborted());
    const taking = this.#lanes
      .run(() => this.#options.exclusive.run(group.id, () => this.#take(group)))
      .finally(() => this.#running.delete(group.id));
    this.#running.set(group.id, taking);
    return taking;
  }

  stop(): void {
    this.#stopped = true;
    this.shrunk.stop();
  }

  /** Replaces the snapshot of a state that has shrunk, and drops the log that the policy would keep behind it. */
  async #release(group: Group): Promise<void> {
    // A snapshot that is being written may be of the large state.
    await this.#running.get(group.id);
    await this.take(group);
    await this.#options.exclusive.run(group.id, async () => {
      const mark = group.log.snapshotMark;
      if (this.#stopped || group.state !== 'running' || group.isInstalling || mark === undefined) return;
      const cut = this.#cut(group, mark.index, { ...this.#policy, keepBytes: RELEASED_LOG_BYTES });
      if (cut >= group.log.firstIndex()) await this.#cutLog(group, mark, cut);
    });
  }

  async #take(group: Group): Promise<SnapshotMark> {
    const refusal = this.#stopped ? snapshotAborted() : group.refusal();
    if (refusal !== undefined) throw refusal;
    if (group.isInstalling || group.appliedIndex === 0) throw nothingToTake(group);
    const newest = group.log.snapshotMark;
    if (newest !== undefined && newest.index === group.appliedIndex) return newest;
    const { keeper } = this.#options;
    const { mark, pinned } = pin(group);
    try {
      await keeper.write(group.id, mark, pinned, 'background', () => group.state === 'running');
    } finally {
      pinned.release();
    }
    await this.#marked(group, mark);
    await keeper.prune(group.id, mark.index);
    return mark;
  }

  /** Records the snapshot in the log and cuts the log behind it; resolves when both are durable. */
  #marked(group: Group, mark: SnapshotMark): Promise<void> {
    const newest = group.log.snapshotMark?.index ?? 0;
    if (group.state !== 'running' || mark.index <= newest) return Promise.resolve();
    group.log.snapshotTaken(mark);
    return this.#cutLog(group, mark, this.#cut(group, mark.index, this.#policy));
  }

  #cutLog(group: Group, mark: SnapshotMark, cut: number): Promise<void> {
    const { appends, wake } = this.#options;
    group.log.compact(cut);
    appends.addSnapshotMark(group.id, mark, cut);
    const durable = appends.untilDurable();
    // A peer that waits for a snapshot is asked again when it answers a heartbeat; nothing else is due.
    group.wake();
    wake();
    return durable;
  }

  /**
   * Where to cut the log: not behind a snapshot that is being sent to a peer, unless the log has grown far beyond the
   * policy.
   */
  #cut(group: Group, index: number, policy: SnapshotPolicy): number {
    const cut = cutBehind(group, index, policy);
    const isLong = group.log.bytes > 4 * (policy.bytesMax + policy.keepBytes);
    return isLong ? cut : Math.min(cut, this.#options.keeper.oldestSending(group.id));
  }

  get #policy(): SnapshotPolicy {
    const { keeper, groupCount } = this.#options;
    const { policy, nodeBytesMax, nodeEntriesMax } = keeper.options;
    return sharedPolicy(policy, nodeBytesMax, Math.max(1, groupCount()), nodeEntriesMax);
  }
}

/** Pins the state at the applied index. A mistake of the state machine stops the group. */
function pin(group: Group): { readonly mark: SnapshotMark; readonly pinned: PinnedSnapshot } {
  const index = group.appliedIndex;
  const term = group.log.term(index);
  invariant(typeof term === 'number', () => `the applied entry ${index} of group ${group.id} is not in its log`);
  const mark: SnapshotMark = { index, term, confState: group.confState };
  group.snapshotTaken();
  return { mark, pinned: pinChecked(group.machine, (error) => group.fail(error, 'taking a snapshot')) };
}

function nothingToTake({ id, isInstalling }: Group): FlotillaError<'NotReady'> {
  return new FlotillaError('NotReady', {
    message: `group ${id} has no state of its own to take a snapshot of`,
    details: { reason: isInstalling ? 'a snapshot is being installed' : 'nothing is applied' },
  });
}
