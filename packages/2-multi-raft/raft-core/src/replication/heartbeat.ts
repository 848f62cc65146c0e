import { scalarMessage } from '../message/create.js';
import { MessageType } from '../message/message.js';
import type { Raft } from '../role/raft.js';

/**
 * Sends every peer a heartbeat with the index that it may commit, and the position of the last read that waits for
 * confirmation.
 */
export function broadcastHeartbeat(raft: Raft): void {
  const position = raft.reads.position;
  for (const peer of raft.tracker.progress) {
    if (peer.id === raft.id) continue;
    // The peer's log may differ from this one beyond `match`.
    const commit = Math.min(peer.match, raft.log.commit);
    raft.send(scalarMessage(MessageType.Heartbeat, peer.id, raft.id, raft.term, 0, 0, commit, position));
    peer.sentCommit = commit;
  }
}
