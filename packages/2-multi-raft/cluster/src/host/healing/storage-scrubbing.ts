import { isFlotillaError, notReady } from '@flotilla/errors/internal';
import { backoffMs, delay } from '@flotilla/runtime/internal';
import type { LogEngine, RecoveredGroup, StoredSnapshot } from '@flotilla/storage';
import { asError } from '../errors.js';
import type { Group } from '../group/group.js';
import { isOnDisk } from '../group/machine-checks.js';
import type { Snapshots } from '../snapshot/snapshots.js';
import { withEvictedEntries } from './evicted-entries.js';

/** The pause before each pass, in ms. A start has just read everything. */
const PAUSE_MS = 600_000;
/** The pauses after the log could not be renewed, in ms. It grows meanwhile. */
const RETRY_PAUSES = { firstMs: 10_000, maxMs: PAUSE_MS };
/** A stopped replica gives up entries that this many reads before have found damaged too. */
const READS_BEFORE_LOSS = 3;
/** The pace of a pass. */
const BYTES_PER_SECOND = 1_048_576;
/** Opening a file costs about as much as reading this, so many small snapshots are not read in one burst. */
const FILE_BYTES = 65_536;

/**
 * Rereads the stored snapshots and the log, so that damage is found while the state in memory can still replace them.
 * It reads only files, and so wakes no group.
 */
export class StorageScrubbing {
  readonly #snapshots: Snapshots;
  readonly #log: LogEngine;
  /**
   * Aborts when the log has met damage by itself. It cannot be compacted until that is renewed, so nothing may wait.
   */
  #urgency = new AbortController();
  /** How often in a row the log could not be renewed. */
  #failures = 0;
  /** How often the evicted entries of each stopped replica were found damaged. */
  readonly #damagedReads = new WeakMap<Group, number>();

  constructor(snapshots: Snapshots, log: LogEngine) {
    this.#snapshots = snapshots;
    this.#log = log;
  }

  /** Makes one pass after the other, and resolves when the node stops. */
  async run(): Promise<void> {
    const { context, files } = this.#snapshots;
    const hurry = (): void => this.#urgency.abort();
    this.#log.watchDamage?.(hurry);
    context.signal.addEventListener('abort', hurry);
    while (!context.signal.aborted) {
      const pauseMs = this.#failures === 0 ? PAUSE_MS : backoffMs(RETRY_PAUSES, this.#failures);
      await this.#wait(pauseMs);
      const groups = pauseMs < PAUSE_MS ? [] : Array.from(files.newest.keys());
      for (const group of groups) if (!this.#isUrgent) await this.#scrubSnapshot(group);
      if (!context.signal.aborted) await this.#scrubLog();
    }
  }

  get #isUrgent(): boolean {
    return this.#urgency.signal.aborted;
  }

  async #wait(ms: number): Promise<void> {
    await Promise.allSettled([delay(this.#snapshots.context.runtime, ms, this.#urgency.signal)]);
  }

  async #scrubSnapshot(group: number): Promise<void> {
    const { context, files } = this.#snapshots;
    const stored = files.newest.get(group);
    const isNewest = (): boolean => files.newest.get(group) === stored && !context.signal.aborted;
    if (stored === undefined || !isNewest()) return;
    try {
      await this.#pace(FILE_BYTES);
      for await (const { length } of files.read(stored, 0)) {
        await this.#pace(length);
        if (!isNewest() || this.#isUrgent) return;
      }
    } catch (error) {
      // One that was replaced meanwhile may be gone.
      if (isNewest()) this.#report([asError(error)], await failureOf(this.#renewSnapshot(stored)));
    }
  }

  /** A replica that has stopped is rebuilt by `ReplicaHealing`, and then this rejects. */
  async #renewSnapshot({ group: id }: StoredSnapshot): Promise<void> {
    const { context, taker } = this.#snapshots;
    const group = context.groups.set.get(id);
    if (group === undefined) throw notReady(`group ${id} is not open`);
    // A machine on disk keeps snapshots only for transfers, and the next one takes a new snapshot.
    if (!isOnDisk(group.machine)) await taker.provide(group, 0);
  }

  async #scrubLog(): Promise<void> {
    const damages: Error[] = [];
    // Damage that is met from now on may lie in a segment that this scrub has passed.
    const isUrgent = this.#isUrgent || this.#failures > 0;
    this.#urgency = new AbortController();
    const scrubbing = this.#log.scrub?.({
      pace: (bytes) => this.#pace(isUrgent ? 0 : bytes),
      damaged: (damage) => void damages.push(damage),
      rewrite: (group) => this.#snapshots.taker.withoutEviction(group, () => this.#rewrite(group)),
    });
    const failure = await failureOf(scrubbing);
    this.#failures = failure === undefined ? 0 : this.#failures + 1;
    this.#report(damages, failure);
  }

  /** Appends all that this node holds of a group. */
  async #rewrite(id: number): Promise<void> {
    const { context, files, taker, room } = this.#snapshots;
    const group = context.groups.set.get(id);
    // Entries that were evicted from memory exist only in the log, so a snapshot must take their place.
    if (group?.state === 'running' && group.log.hasEvicted) await taker.provide(group, group.appliedIndex);
    const stopped = group?.hasFailedState === true && group.log.hasEvicted ? await this.#readableLog(group) : undefined;
    // The old records are freed only after all groups have been written anew.
    const bytes = stopped?.entries.reduce((sum, { data }) => sum + data.length, 0) ?? group?.log.bytes ?? 0;
    await room.take(id, bytes, bytes);
    // A replica is not reopened during this turn.
    await files.exclusive.run(id, async () => {
      context.signal.throwIfAborted();
      const isStillStopped =
        stopped !== undefined && group?.hasFailedState === true && context.groups.set.get(id) === group;
      if (isStillStopped) context.appends.addRewrite(stopped);
      else this.#queueRewrite(id);
      const durable = context.appends.untilDurable();
      context.loop.wake();
      await durable;
      if (!context.groups.hasGroup(id)) context.appends.forget(id);
    });
  }

  /** Without its evicted entries, the log names a snapshot that the replica lacks, and so a peer rebuilds it. */
  async #readableLog(stopped: Group): Promise<RecoveredGroup> {
    const { nodeId } = this.#snapshots.context.groups;
    try {
      return await withEvictedEntries(this.#log, stopped);
    } catch (error) {
      // An error of the disk may pass, and may have struck all servers. Only wrong bytes prove that this copy is lost.
      if (!isFlotillaError(error, 'StorageCorrupt')) throw error;
      const reads = this.#damagedReads.get(stopped) ?? 0;
      this.#damagedReads.set(stopped, reads + 1);
      // They were committed, so a majority has them.
      const hasOtherCopy = stopped.confState.voters.some((voter) => voter !== nodeId);
      if (!hasOtherCopy || reads < READS_BEFORE_LOSS) throw error;
      return stopped.log.asRecovered(stopped.id);
    }
  }

  #queueRewrite(id: number): void {
    const { groups, appends } = this.#snapshots.context;
    const group = groups.set.get(id);
    // The queue forgets a group only when it has been dropped, and then only its vote is left.
    const dropped = group === undefined && !appends.knows(id) ? groups.keptVotes?.logOf(id) : undefined;
    if (dropped !== undefined) return appends.addRewrite(dropped);
    // Any other replica may have lost entries, and its stored log is the evidence.
    const isWhole = group !== undefined && (group.state === 'running' || group.hasFailedState) && !group.log.hasEvicted;
    if (!isWhole) throw notReady(`the log of group ${id} is not all in memory`);
    appends.addRewrite(group.log.asRecovered(id));
  }

  async #pace(bytes: number): Promise<void> {
    await this.#wait((1_000 * bytes) / BYTES_PER_SECOND);
    this.#snapshots.context.signal.throwIfAborted();
  }

  #report(damages: readonly Error[], failure: Error | undefined): void {
    const { groups, signal } = this.#snapshots.context;
    if (!signal.aborted) for (const damage of damages) groups.set.observers.damageFound(damage, failure);
  }
}

async function failureOf(work: Promise<void> | undefined): Promise<Error | undefined> {
  try {
    await work;
    return undefined;
  } catch (error) {
    return asError(error);
  }
}
