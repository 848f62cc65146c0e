import { encodeConfChange } from '../conf-change/codec.js';
import { ConfChangeType, type ConfChange } from '../conf-change/conf-change.js';
import { applyConfChange } from '../conf-change/switch.js';
import { invariant } from '../invariant.js';
import { EntryType, NO_BYTES } from '../log/entry.js';
import { isNumber } from '../message/validate.js';
import type { Raft } from '../role/raft.js';
import { becomeFollower } from '../role/transition.js';

/** A founding member of a group. */
export interface BootstrapPeer {
  readonly id: number;
  /** Returned with the membership change that adds this peer. Default: empty. */
  readonly context?: Uint8Array;
}

/**
 * See `RawNode.bootstrap`.
 *
 * @throws RaftInvariantError if the node already has state, there are no peers, or an id is invalid
 */
export function bootstrap(raft: Raft, peers: readonly BootstrapPeer[]): void {
  const { log } = raft;
  invariant(peers.length > 0, () => 'bootstrap needs at least one peer');
  invariant(
    log.lastIndex === 0 && raft.term === 0,
    () => `cannot bootstrap: the node already has a log up to ${log.lastIndex} and term ${raft.term}`,
  );
  becomeFollower(raft, 1, 0);
  const changes = peers.map(({ id, context }): ConfChange => {
    invariant(isNumber(id) && id > 0, () => `node id must be a positive integer, got ${String(id)}`);
    return { kind: 'v1', type: ConfChangeType.AddNode, nodeId: id, context: context ?? NO_BYTES };
  });
  log.append(
    changes.map((change, at) => ({
      term: 1,
      index: at + 1,
      type: EntryType.ConfChange,
      data: encodeConfChange(change),
    })),
  );
  log.commitTo(peers.length);
  // Take effect now, so that a founder can campaign. They are applied again later, without any effect.
  for (const change of changes) applyConfChange(raft, change);
}
