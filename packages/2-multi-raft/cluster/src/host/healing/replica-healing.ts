import { isFlotillaError } from '@flotilla/errors';
import { backoffMs, delay } from '@flotilla/runtime/internal';
import type { LogEngine } from '@flotilla/storage';
import type { Group } from '../group/group.js';
import { isForeignState } from '../snapshot/disk-recovery.js';
import type { Snapshots } from '../snapshot/snapshots.js';
import { PeerSnapshots, type RebuildPeers } from './peer-snapshots.js';
import { indexToReach, reopenReplica } from './replica-reopening.js';

/** The pauses between the attempts to reopen a replica (ms). */
const PAUSES = { firstMs: 1_000, maxMs: 30_000 };
/** A large state takes long to restore. The pause is this many times as long as the attempt, up to `PAUSE_MS_MAX`. */
const PAUSE_PER_ATTEMPT = 10;
const PAUSE_MS_MAX = 300_000;
/** After this many failures, the replica's own state is taken for damaged. */
const FAILURES_BEFORE_REBUILD = 3;
/** A replica that has run for this long since it was reopened counts as healed (ms). */
const HEALED_AFTER_MS = 120_000;

/** A replica on this node that does not run. */
export interface StoppedReplica {
  readonly group: number;
  /** Time since its trouble began, in ms. Short runs in between do not end it. */
  readonly forMs: number;
  /**
   * `reopening`: it is tried again. `rebuilding`: it gets a peer's state now. `lost`: its log must not be used again.
   */
  readonly healing: 'reopening' | 'rebuilding' | 'lost';
}

/** The failures of one replica, from its first stop until it counts as healed. */
interface Trouble {
  readonly sinceMs: number;
  failures: number;
  isRebuilding: boolean;
  /** Undefined while the replica is stopped. */
  reopenedAtMs: number | undefined;
}

/**
 * Brings back the replicas whose state machine has failed.
 *
 * 1. A replica is reopened from its own snapshot or checkpoint, with growing pauses: a disk may have room again.
 * 2. If that keeps failing, or the state is damaged, it is rebuilt from the snapshot of a peer.
 *
 * Its own state is replaced only when the whole snapshot is on its disk, and comes from a running replica that has
 * passed the commands at which this one failed. If all replicas stop at the same command, there is none, and nothing is
 * changed.
 */
export class ReplicaHealing {
  readonly #snapshots: Snapshots;
  readonly #log: LogEngine;
  readonly #peers: PeerSnapshots | undefined;
  readonly #troubles = new Map<number, Trouble>();

  /** @param peers Without them, replicas are only reopened */
  constructor(snapshots: Snapshots, log: LogEngine, peers: RebuildPeers | undefined) {
    this.#snapshots = snapshots;
    this.#log = log;
    this.#peers = peers && new PeerSnapshots(snapshots, peers);
    snapshots.context.groups.observe({
      groupStopped: (group) => this.#stopped(group),
      groupRemoved: (group) => void this.#troubles.delete(group),
    });
  }

  /** The replicas that do not run now. */
  stoppedReplicas(): StoppedReplica[] {
    const { groups, runtime } = this.#snapshots.context;
    return [...this.#troubles].flatMap(([group, { sinceMs, isRebuilding }]): StoppedReplica[] => {
      const replica = groups.set.get(group);
      if (replica?.state !== 'stopped') return [];
      const healing = !replica.hasFailedState ? 'lost' : isRebuilding ? 'rebuilding' : 'reopening';
      return [{ group, forMs: Math.floor(runtime.now() - sinceMs), healing }];
    });
  }

  #stopped(group: number): void {
    const { groups, runtime } = this.#snapshots.context;
    const nowMs = runtime.now();
    let trouble = this.#troubles.get(group);
    if (trouble === undefined || nowMs - (trouble.reopenedAtMs ?? nowMs) >= HEALED_AFTER_MS) {
      trouble = { sinceMs: nowMs, failures: 0, isRebuilding: false, reopenedAtMs: undefined };
      this.#troubles.set(group, trouble);
    }
    trouble.reopenedAtMs = undefined;
    const stopped = groups.set.get(group);
    if (stopped?.hasFailedState === true) void this.#heal(stopped, trouble);
  }

  /** Ends when the replica runs, has left this node or must stay stopped, or when the node stops. Never rejects. */
  async #heal(stopped: Group, trouble: Trouble): Promise<void> {
    const { runtime, signal, loop } = this.#snapshots.context;
    let cause: unknown = stopped.failure;
    for (let tookMs = 0; ;) {
      trouble.failures++;
      const pauseMs = Math.max(backoffMs(PAUSES, trouble.failures), Math.min(PAUSE_PER_ATTEMPT * tookMs, PAUSE_MS_MAX));
      await Promise.allSettled([delay(runtime, pauseMs, signal)]);
      if (signal.aborted || !stopped.hasFailedState) return;
      if (loop.refusal() !== undefined) continue;
      const startMs = runtime.now();
      try {
        await this.#attempt(stopped, trouble, cause);
        trouble.reopenedAtMs = runtime.now();
        return;
      } catch (error) {
        cause = error;
        tookMs = runtime.now() - startMs;
      }
    }
  }

  async #attempt(stopped: Group, trouble: Trouble, cause: unknown): Promise<void> {
    const { files } = this.#snapshots;
    // A start takes the newest snapshot, so the peer's must not be older than a damaged one.
    const index = Math.max(1, indexToReach(stopped), files.newest.get(stopped.id)?.index ?? 0);
    trouble.isRebuilding = this.#needsRebuild(trouble, cause);
    try {
      const isFetched = trouble.isRebuilding && (await this.#peers?.fetch(stopped, index)) === true;
      trouble.isRebuilding = isFetched;
      await reopenReplica(this.#snapshots, this.#log, stopped, isFetched ? 'peer' : 'own');
    } finally {
      trouble.isRebuilding = false;
    }
  }

  #needsRebuild({ failures }: Trouble, cause: unknown): boolean {
    // A snapshot needs room, and does not help a replica that has the wrong settings or an older release.
    const isFull = isFlotillaError(cause, 'StorageFull') || this.#snapshots.context.isSilent();
    const isMisfit = isFlotillaError(cause, 'InvalidConfig') || isFlotillaError(cause, 'IncompatibleVersion');
    if (isFull || isMisfit || isForeignState(cause)) return false;
    return failures > FAILURES_BEFORE_REBUILD || isFlotillaError(cause, 'StorageCorrupt');
  }
}
