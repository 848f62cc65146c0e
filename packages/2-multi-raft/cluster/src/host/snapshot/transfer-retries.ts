import { backoffMs } from '@flotilla/runtime/internal';
import { progressOf } from '../group-set/group-reports.js';
import type { Group } from '../group/group.js';

/** The longest pause, as a multiple of the first. A refusal costs nothing, so it is retried sooner. */
const PAUSE_GROWTH_MAX = { refused: 64, failed: 512 };
/**
 * If the peer has no room, the pause is this many times as long as the attempt, which may have copied a large state.
 */
const NO_ROOM = { pausePerAttempt: 10, pauseMsMax: 300_000 };
/** After this many failures that another source might not have, a leader steps aside. */
const FAILURES_PER_SOURCE = 5;
/** A machine may check or copy its files before it gives a byte. At first that may take this many stall timeouts. */
const SOURCE_PATIENCE = 30;

/**
 * Why an attempt has failed.
 *
 * - `refused`: the peer said so at once.
 * - `source`: this node could not take or read its snapshot, or the stream stalled.
 * - `late`: the snapshot that this node takes has stopped growing.
 * - `other`: the connection broke, or the peer could not store the snapshot.
 */
export type TransferFault = 'refused' | 'source' | 'late' | 'other';

/** The failed attempts to send a group's snapshot to one peer, since the transfer last advanced. */
export class TransferRetries {
  #failures = 0;
  #sourceFailures = 0;
  #lateSnapshots = 0;
  #successors = 0;
  #pauseMsMin = 0;
  #lastFault: TransferFault | undefined;
  /** The most bytes that the peer has ever had. */
  #furthest = 0;

  /** Whether the peer may have a part of the snapshot. */
  get hasFailed(): boolean {
    return this.#lastFault !== undefined;
  }

  /** The pause before the next attempt. */
  pauseMs(firstMs: number): number {
    const growth = this.#lastFault === 'refused' ? PAUSE_GROWTH_MAX.refused : PAUSE_GROWTH_MAX.failed;
    return Math.max(this.#pauseMsMin, backoffMs({ firstMs, maxMs: growth * firstMs }, this.#failures));
  }

  /**
   * How long a snapshot that is being taken may stand still. It doubles, so that a slow one gets through in the end.
   */
  patienceMs(stallTimeoutMs: number): number {
    return SOURCE_PATIENCE * stallTimeoutMs * 2 ** this.#lateSnapshots;
  }

  /** The peer has this many bytes. If that is more than ever before, the earlier failures no longer count. */
  peerHas(bytes: number): void {
    if (bytes <= this.#furthest) return;
    this.#furthest = bytes;
    this.#failures = 0;
    this.#sourceFailures = 0;
  }

  failed(fault: TransferFault): void {
    this.#lastFault = fault;
    this.#pauseMsMin = 0;
    this.#failures++;
    if (fault === 'source') this.#sourceFailures++;
    if (fault === 'late') this.#lateSnapshots++;
  }

  /** The peer has refused for lack of room, after an attempt of this length. */
  foundNoRoom(tookMs: number): void {
    this.failed('other');
    this.#pauseMsMin = Math.min(NO_ROOM.pausePerAttempt * tookMs, NO_ROOM.pauseMsMax);
  }

  /** After a failure: the voter that should lead now, and send the snapshot instead. The candidates take turns. */
  nextSource(group: Group, peer: number): number | undefined {
    if (this.#lastFault !== 'late' && this.#sourceFailures < FAILURES_PER_SOURCE) return undefined;
    this.#sourceFailures = 0;
    const candidates = [...progressOf(group)]
      .filter(([node, { state, learner }]) => node !== peer && state === 'replicate' && !learner)
      .map(([node]) => node)
      .filter((node) => node !== group.nodeId && group.isRecentlyActive(node));
    return candidates[this.#successors++ % candidates.length];
  }
}
