import { type Message, MessageType } from '@flotilla/raft-core';
import { DiskImage } from '../observation/disk-image.js';
import type { Observation, ObservationKind } from '../observation/observation.js';
import type { ObservedCluster } from '../observation/observed-cluster.js';
import type { ObservedReplica } from '../observation/observed-state.js';
import { type Invariant, violated } from './invariant.js';
import { hardStateText } from './monotonic-term-and-vote.js';

/**
 * Everything that a message promises is durable before it is sent (Raft paper, figure 2, persistent state):
 *
 * - A granted vote: the term and the vote.
 * - An acknowledgement: the entries, or a snapshot that covers them. This is waived once a later term is durable. Until
 *   then the disk's contents count, even if a later term has replaced them in memory.
 * - A vote request: the candidate's term and its own vote. Otherwise it could be elected, crash, forget its campaign,
 *   and lead the same term again with other entries.
 */
export class PromiseAfterDurable implements Invariant {
  readonly name = 'promise-after-durable';
  readonly hears: readonly ObservationKind[] = ['message-leaves'];

  observe(observation: Observation, { subject }: ObservedCluster): void {
    if (observation.kind !== 'message-leaves' || subject === undefined) return;
    const { message } = observation;
    switch (message.type) {
      case MessageType.Vote:
        return this.#checkVote(subject, message, message.from);
      case MessageType.VoteResp:
        return message.reject ? undefined : this.#checkVote(subject, message, message.to);
      case MessageType.AppResp:
        return message.reject ? undefined : this.#checkEntries(subject, message);
      default:
    }
  }

  #checkVote(replica: ObservedReplica, { term }: Message, candidate: number): void {
    const { hardState } = imageOf(replica);
    if (hardState.term > term || (hardState.term === term && hardState.vote === candidate)) return;
    const what = `${replica.toString()} gives its vote in term ${term} to ${candidate}`;
    violated(this.name, `${what}, and its disk holds ${hardStateText(hardState)}`);
  }

  #checkEntries(replica: ObservedReplica, { term, index }: Message): void {
    const image = imageOf(replica);
    if (image.hardState.term > term || index <= (image.snapshotMark?.index ?? 0)) return;
    const own = replica.log.termAt(index);
    if (index <= image.log.lastIndex && (own < 0 || image.holds(index, own))) return;
    // A later term has replaced the acknowledged entry in memory, but perhaps not yet on disk.
    const written = image.log.termAt(index);
    if (own > term && written >= 0 && written <= term) return;
    const what = `${replica.toString()} acknowledges entries up to ${index} in term ${term}`;
    violated(
      this.name,
      `${what}, and on its disk the log ends at ${image.log.lastIndex} (term ${image.log.termAt(image.log.lastIndex)})`,
    );
  }
}

/** The durable state of a replica. */
function imageOf({ machine, group }: ObservedReplica): DiskImage {
  return machine.disk.get(group.id) ?? new DiskImage(group.id);
}
