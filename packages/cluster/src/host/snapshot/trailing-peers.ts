import type { Runtime } from '@flotilla/runtime';
import type { Group } from '../group/group.js';

/** The backlog of a peer may first grow by this much, so that a short restore slows no command. */
const SLACK_BYTES = 32 * 1_048_576;
/** A peer that is silent for this long is down, in ms. A restore can make a busy peer silent for seconds. */
const DOWN_AFTER_MS = 15_000;
/** A learner is followed for this long after it has caught up, in ms. It must keep up until it is promoted. */
const PROMOTION_MS = 10_000;

/** The part of a group that tells how far its peers are behind. */
export interface TrailedGroup extends Pick<Group, 'isLeader' | 'appliedIndex' | 'isRecentlyActive'> {
  readonly raw: Pick<Group['raw'], 'term' | 'match'>;
  readonly log: Pick<Group['log'], 'bytes' | 'bytesAfter'>;
  readonly confState: Pick<Group['confState'], 'learners'>;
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

  /** A peer has stored the snapshot at `index`. */
  add(group: TrailedGroup, node: number, index: number): void {
    const backlogBytes = group.log.bytesAfter(index) ?? 0;
    const peers = this.#peers.get(group) ?? new Map<number, TrailingPeer>();
    peers.set(node, {
      term: group.raw.term,
      index,
      goal: group.appliedIndex,
      backlogBytes,
      allowedBytes: backlogBytes + SLACK_BYTES,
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

  /**
   * Measures the backlogs.
   *
   * @returns The bytes of the commands since the last measurement, if a backlog is too long. Otherwise undefined
   */
  measure(group: TrailedGroup): number | undefined {
    const peers = this.#peers.get(group);
    if (peers === undefined) return undefined;
    const nowMs = this.#runtime.now();
    let addedBytes: number | undefined;
    for (const [node, peer] of peers) {
      if (group.isRecentlyActive(node)) peer.activeAtMs = nowMs;
      const added = this.#isAwaited(group, peer) ? advance(group, node, peer) : undefined;
      if (peer.index >= peer.goal) peer.caughtUpAtMs = Math.min(peer.caughtUpAtMs, nowMs);
      peer.goal = group.appliedIndex;
      const lingerMs = group.confState.learners.includes(node) ? PROMOTION_MS : 0;
      if (added === undefined || nowMs >= peer.caughtUpAtMs + lingerMs) peers.delete(node);
      else if (peer.backlogBytes > peer.allowedBytes) addedBytes = added;
    }
    return addedBytes;
  }

  #isAwaited({ isLeader, raw }: TrailedGroup, { term, activeAtMs }: TrailingPeer): boolean {
    return isLeader && raw.term === term && this.#runtime.now() - activeAtMs < DOWN_AFTER_MS;
  }
}

/** Records what a peer has stored. Returns the bytes of new commands, or undefined if the log has moved past it. */
function advance({ log, raw }: TrailedGroup, node: number, peer: TrailingPeer): number | undefined {
  const index = Math.max(peer.index, raw.match(node));
  const [before, after] = [log.bytesAfter(peer.index), log.bytesAfter(index)];
  if (before === undefined || after === undefined) return undefined;
  const addedBytes = before - peer.backlogBytes;
  peer.index = index;
  peer.backlogBytes = after;
  peer.allowedBytes = Math.max(0, peer.allowedBytes - (before - after) / 2);
  return addedBytes;
}
