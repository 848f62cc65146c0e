import type { Entry } from '../log/entry.js';
import { payloadSize } from '../log/entry-size.js';
import type { Raft } from '../role/raft.js';

/**
 * Appends the leader's own entries, which must have its term and follow its log. The leader acknowledges them to itself
 * once they are durable, like any follower (thesis, section 10.2.1).
 *
 * @returns false, without appending, if the limit for uncommitted bytes would be exceeded
 */
export function appendOwnEntries(raft: Raft, entries: readonly Entry[]): boolean {
  if (raft.config.maxUncommittedSizeBytes !== Infinity) {
    const size = payloadSize(entries);
    // An empty payload is always accepted: it starts a term or leaves a joint configuration. So is the first proposal
    // of any size, since a large one could otherwise never be made.
    const wouldExceed = raft.uncommittedBytes + size > raft.config.maxUncommittedSizeBytes;
    if (raft.uncommittedBytes > 0 && size > 0 && wouldExceed) return false;
    raft.uncommittedBytes += size;
  }
  raft.log.append(entries);
  raft.acknowledge(raft.id, raft.log.lastIndex);
  return true;
}

/**
 * Notes that entries with this payload were applied. An estimate: a new leader does not know the size of the entries it
 * inherited.
 */
export function releaseUncommitted(raft: Raft, bytes: number): void {
  raft.uncommittedBytes = Math.max(0, raft.uncommittedBytes - bytes);
}
