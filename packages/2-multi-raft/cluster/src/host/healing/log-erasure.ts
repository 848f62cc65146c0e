import { toFlotillaError } from '@flotilla/errors/internal';
import { delay } from '@flotilla/runtime';
import type { LogEngine } from '@flotilla/storage';
import { Semaphore } from '../async/task-queues.js';
import type { ErasureTarget, MissedReplica } from '../erasable.js';
import type { Group } from '../group/group.js';
import type { Snapshots } from '../snapshot/snapshots.js';

/** How often the machines are asked, and the pause after an erasure, which copies the whole live log (ms). */
const PAUSES = { lookMs: 5_000, afterMs: 30_000 };
/**
 * A leader keeps the entries this long for a live follower that lacks them, which would then need a snapshot: when a
 * machine wants them erased, and when a caller waits (ms).
 */
const FOLLOWERS_MS = { wanted: 60_000, awaited: 5_000 };
/** A caller waits this long for a replica that makes no progress, and looks at it this often (ms). */
const PATIENCE = { ms: 30_000, pollMs: 50 };

/** Removes the bytes of old entries and snapshots from this node's disk, which otherwise frees them only for room. */
export class LogErasure {
  readonly #snapshots: Snapshots;
  readonly #log: LogEngine;
  readonly #oneAtATime = new Semaphore(1);
  readonly #wantedSince = new WeakMap<Group, number>();
  readonly #droppedThrough = new WeakMap<Group, number>();
  /** Whether the log's files may have entries of a group that has left, or that were dropped here. */
  #hasDeadRecords = true;
  /** Whether they should go in the next round. */
  #isWanted = false;
  #hasSeenErasable = false;

  constructor(snapshots: Snapshots, log: LogEngine) {
    this.#snapshots = snapshots;
    this.#log = log;
  }

  /** Erases what state machines name, and what a large delete has freed. Resolves when the node stops. */
  async run(): Promise<void> {
    const { runtime, signal, groups } = this.#snapshots.context;
    this.#snapshots.taker.onReleased = () => void (this.#isWanted = true);
    const noteKind = (group: Group | undefined): void =>
      void (this.#hasSeenErasable ||= group?.machine.erasable !== undefined);
    for (const group of groups.set.all()) noteKind(group);
    const unobserve = groups.observe({
      groupAdded: (group) => noteKind(groups.set.get(group)),
      groupRemoved: () => {
        this.#hasDeadRecords = true;
        // This node would not hear that the group's machine wants anything erased.
        this.#isWanted ||= this.#hasSeenErasable;
      },
    });
    while (!signal.aborted) {
      await Promise.allSettled([delay(runtime, PAUSES.lookMs, signal)]);
      // After a failure, such as a full disk, it is still wanted.
      if (!signal.aborted) await Promise.allSettled([this.#round()]);
    }
    unobserve();
  }

  async #round(): Promise<void> {
    const { runtime, signal, groups } = this.#snapshots.context;
    const reports = [];
    // A group that has failed now is tried again in the next round.
    for (const group of Array.from(groups.set.all()))
      reports.push(await this.#dropWanted(group).catch(() => undefined));
    if (!this.#isWanted && reports.every((report) => report === undefined)) return;
    this.#hasDeadRecords = true;
    await this.#eraseDeadRecords();
    for (const report of reports) report?.();
    await delay(runtime, PAUSES.afterMs, signal);
  }

  async #dropWanted(group: Group): Promise<(() => void) | undefined> {
    const { erasable } = group.machine;
    const index = erasable?.eraseThrough ?? 0;
    if (erasable === undefined || index === 0 || group.state !== 'running') return undefined;
    const now = this.#snapshots.context.runtime.now();
    const since = this.#wantedSince.get(group) ?? now;
    this.#wantedSince.set(group, since);
    if (!(await this.#snapshots.taker.dropThrough(group, index, now - since < FOLLOWERS_MS.wanted))) return undefined;
    this.#wantedSince.delete(group);
    return () => erasable.erased(index);
  }

  /** See `MemberServices.eraseFiles`. */
  async erase(targets: readonly ErasureTarget[], signal: AbortSignal): Promise<readonly MissedReplica[]> {
    const { groups, store } = this.#snapshots.context;
    const drop = async ({ group: id, index }: ErasureTarget): Promise<MissedReplica[]> => {
      const group = groups.set.get(id);
      const reason = group && (await this.#dropThrough(group, index, signal).catch(messageOf));
      return reason === undefined ? [] : [{ group: id, reason }];
    };
    const missed = await Promise.all(targets.map(drop));
    signal.throwIfAborted();
    await store.sweepPartials(0);
    await this.#eraseDeadRecords();
    return missed.flat();
  }

  /** Resolves to why it could not. */
  async #dropThrough(group: Group, index: number, signal: AbortSignal): Promise<string | undefined> {
    const { context, taker } = this.#snapshots;
    const { runtime, groups } = context;
    const begun = runtime.now();
    let last = { progress: -1, at: begun };
    while ((this.#droppedThrough.get(group) ?? 0) < index && groups.set.get(group.id) === group) {
      if (group.state !== 'running') return 'its replica has stopped';
      const isBehind = group.appliedIndex < index;
      if (!isBehind && (await taker.dropThrough(group, index, runtime.now() - begun < FOLLOWERS_MS.awaited))) {
        this.#droppedThrough.set(group, index);
        this.#hasDeadRecords = true;
        break;
      }
      const progress = Math.min(index, group.appliedIndex) + this.#snapshots.sizesOf(group.id).received;
      if (progress !== last.progress) last = { progress, at: runtime.now() };
      if (runtime.now() - last.at >= PATIENCE.ms)
        return isBehind ? 'its replica does not catch up' : 'it is still sending or installing an older snapshot';
      await delay(runtime, PATIENCE.pollMs, signal);
    }
    return undefined;
  }

  #eraseDeadRecords(): Promise<void> {
    const { appends, loop } = this.#snapshots.context;
    return this.#oneAtATime.run(async () => {
      if (!this.#hasDeadRecords) return;
      const wasWanted = this.#isWanted;
      this.#hasDeadRecords = this.#isWanted = false;
      try {
        // The entries of a group that has left are dead once its removal is written.
        const durable = appends.untilDurable();
        loop.wake();
        await durable;
        await this.#log.erase?.();
      } catch (error) {
        this.#hasDeadRecords = true;
        this.#isWanted ||= wasWanted;
        throw error;
      }
    });
  }
}

function messageOf(error: unknown): string {
  return toFlotillaError(error).message;
}
