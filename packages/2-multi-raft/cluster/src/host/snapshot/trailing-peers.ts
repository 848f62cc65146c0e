import type { Runtime } from '@flotilla/runtime';
import type { Group } from '../group/group.js';

/** A peer that has stored nothing for this long is stuck, in ms. That is below the timeouts of calls. */
export const STUCK_AFTER_MS = 5_000;
/** A peer that is silent for this long is down, in ms. A restore can make a busy peer silent for seconds. */
const DOWN_AFTER_MS = 15_000;
/** A learner is followed for this long after it has caught up, in ms. It must keep up until it is promoted. */
const PROMOTION_MS = 10_000;
/** Meanwhile, its backlog may grow by this much each time that it has caught up, so a fast learner limits nobody. */
const CAUGHT_UP_SLACK_BYTES = 1_048_576;
/** The reserve shrinks with the allowed backlog, down to this size, or light writers would keep the peer behind. */
const RESERVE_BYTES_MIN = 16_384;

/** The part of a group that tells how far its peers are behind. */
export interface TrailedGroup extends Pick<Group, 'isLeader' | 'appliedIndex' | 'isRecentlyActive'> {
  readonly raw: Pick<Group['raw'], 'term' | 'match'>;
  readonly log: Pick<Group['log'], 'bytes' | 'bytesAfter' | 'length'>;
  readonly confState: Pick<Group['confState'], 'learners'>;
}

/** The entries that one peer lacks. */
export interface Backlog {
  /** The bytes of the commands since the last measurement. */
  readonly addedBytes: number;
  /** By how much it may grow; negative if it is too long. */
  readonly spareBytes: number;
  /** By how much more it may grow for writers that write little. */
  readonly reserveBytesMax: number;
  /** When the peer last took a part of its snapshot or of the log. */
  readonly advancedAtMs: number;
}

interface TrailingPeer {
  /** The term in which it got its snapshot. */
  readonly term: number;
  /** It needs the entries after this index. */
  index: number;
  /** The leader's applied index at the last measurement. */
  goal: number;
  backlogBytes: number;
  allowedBytes: number;
  activeAtMs: number;
  advancedAtMs: number;
  caughtUpAtMs: number;
}

/**
 * Follows the peers that have got a snapshot, until they have also caught up with the log after it. The allowed backlog
 * of a peer shrinks by half of what that peer stores, so it reaches zero even if the peer is slower than the quorum.
 */
export class TrailingPeers {
  readonly #runtime: Runtime;
  readonly #peers = new WeakMap<TrailedGroup, Map<number, TrailingPeer>>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** A peer has stored the snapshot at `index`. Its backlog may first grow by `slackBytes`. */
  add(group: TrailedGroup, node: number, index: number, slackBytes: number): void {
    const backlogBytes = group.log.bytesAfter(index) ?? 0;
    const peers = this.#peers.get(group) ?? new Map<number, TrailingPeer>();
    peers.set(node, {
      term: group.raw.term,
      index,
      goal: group.appliedIndex,
      backlogBytes,
      allowedBytes: backlogBytes + slackBytes,
      advancedAtMs: this.#runtime.now(),
      activeAtMs: this.#runtime.now(),
      caughtUpAtMs: Infinity,
    });
    this.#peers.set(group, peers);
  }

  /** The index after which these peers need the log; Infinity if none does. */
  neededAfter(group: TrailedGroup): number {
    const peers = [...(this.#peers.get(group)?.values() ?? [])];
    return Math.min(...peers.filter((peer) => this.#isAwaited(group, peer)).map(({ index }) => index));
  }

  /** Measures the backlogs of the peers that are still followed. */
  measure(group: TrailedGroup): Backlog[] {
    const peers = this.#peers.get(group);
    if (peers === undefined) return [];
    const nowMs = this.#runtime.now();
    const backlogs: Backlog[] = [];
    for (const [node, peer] of peers) {
      if (group.isRecentlyActive(node)) peer.activeAtMs = nowMs;
      const added = this.#isAwaited(group, peer) ? advance(group, node, peer, nowMs) : undefined;
      if (peer.index >= peer.goal) {
        peer.caughtUpAtMs = Math.min(peer.caughtUpAtMs, nowMs);
        peer.allowedBytes = Math.max(peer.allowedBytes, CAUGHT_UP_SLACK_BYTES);
      }
      peer.goal = group.appliedIndex;
      const lingerMs = group.confState.learners.includes(node) ? PROMOTION_MS : 0;
      const { backlogBytes, allowedBytes, advancedAtMs } = peer;
      const reserveBytesMax = Math.max(RESERVE_BYTES_MIN, allowedBytes / 2);
      if (added === undefined || nowMs >= peer.caughtUpAtMs + lingerMs) peers.delete(node);
      else backlogs.push({ addedBytes: added, spareBytes: allowedBytes - backlogBytes, reserveBytesMax, advancedAtMs });
    }
    return backlogs;
  }

  #isAwaited({ isLeader, raw }: TrailedGroup, { term, activeAtMs }: TrailingPeer): boolean {
    return isLeader && raw.term === term && this.#runtime.now() - activeAtMs < DOWN_AFTER_MS;
  }
}

/** Records what a peer has stored. Returns the bytes of new commands, or undefined if the log has moved past it. */
function advance({ log, raw }: TrailedGroup, node: number, peer: TrailingPeer, nowMs: number): number | undefined {
  const index = Math.max(peer.index, raw.match(node));
  const [before, after] = [log.bytesAfter(peer.index), log.bytesAfter(index)];
  if (before === undefined || after === undefined) return undefined;
  const addedBytes = before - peer.backlogBytes;
  if (index > peer.index) {
    // Commands have gone on while the peer was stuck. Later commands must not pay for all of that.
    if (nowMs - peer.advancedAtMs >= STUCK_AFTER_MS) peer.allowedBytes = Math.max(peer.allowedBytes, before);
    peer.advancedAtMs = nowMs;
  }
  peer.index = index;
  peer.backlogBytes = after;
  peer.allowedBytes = Math.max(0, peer.allowedBytes - (before - after) / 2);
  return addedBytes;
}
