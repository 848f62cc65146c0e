import { nothing, struct, varint } from '@flotilla/bytes/internal';
import { notReady } from '@flotilla/errors/internal';
import { groupNotFound } from '../errors.js';
import type { Group } from '../group/group.js';
import { type PeerRequests, RequestId, type RequestKind } from '../peers/peer-requests.js';
import type { Snapshots } from '../snapshot/snapshots.js';

/** The snapshot that a stopped replica needs. */
interface WantedSnapshot {
  readonly group: number;
  readonly incarnation: number;
  /** The lowest index that is of use. */
  readonly index: number;
}

/** Asks a peer to send a snapshot. It is answered when the snapshot has arrived. */
export const SNAPSHOT_FOR_REBUILD: RequestKind<WantedSnapshot, undefined> = {
  id: RequestId.SnapshotForRebuild,
  name: 'snapshot for a rebuild',
  question: struct<WantedSnapshot>({ group: varint, incarnation: varint, index: varint }),
  answer: nothing,
};

/** The other nodes, as far as a stopped replica needs them. */
export interface RebuildPeers {
  readonly requests: Pick<PeerRequests, 'handle' | 'call'>;
  /** The connected nodes that may hold a group, and that understand `SNAPSHOT_FOR_REBUILD`. */
  holdersOf(group: number): readonly number[];
}

/**
 * Fetches snapshots for the stopped replicas of this node, and sends them to those of other nodes.
 *
 * Any running replica may send one, since its state is committed. So a group also heals if so many of its replicas have
 * stopped that it has no leader.
 */
export class PeerSnapshots {
  readonly #snapshots: Snapshots;
  readonly #peers: RebuildPeers;
  /** For each stopped replica, how often it has asked each peer. */
  readonly #asked = new WeakMap<Group, Map<number, number>>();

  constructor(snapshots: Snapshots, peers: RebuildPeers) {
    this.#snapshots = snapshots;
    this.#peers = peers;
    peers.requests.handle(SNAPSHOT_FOR_REBUILD, (wanted, { node }) => this.#send(wanted, node));
  }

  /**
   * Asks one peer after the other, and resolves to whether a snapshot is stored here now. The last known leader is the
   * first. Later the peers take turns, since a snapshot that has arrived may still be impossible to restore.
   */
  async fetch(stopped: Group, index: number): Promise<boolean> {
    const { installer, context, files } = this.#snapshots;
    const { id: group, incarnation, raw } = stopped;
    // Only the newest snapshot is ever restored. Those of earlier attempts would fill the disk.
    await files.exclusive.run(group, () => files.removeOlder(group));
    const asked = this.#asked.get(stopped) ?? new Map<number, number>();
    this.#asked.set(stopped, asked);
    const rank = (node: number): number => 2 * (asked.get(node) ?? 0) + Number(node !== raw.leader);
    const options = { timeoutMs: Infinity, signal: context.signal, group };
    for (const node of this.#peers.holdersOf(group).toSorted((a, b) => rank(a) - rank(b))) {
      asked.set(node, (asked.get(node) ?? 0) + 1);
      const ask = (): Promise<undefined> =>
        this.#peers.requests.call(node, SNAPSHOT_FOR_REBUILD, { group, incarnation, index }, options);
      // A failed call is reported as an event. The transfer has time limits of its own.
      const [outcome] = await Promise.allSettled([installer.expect(stopped, index, ask)]);
      if (outcome.status === 'fulfilled') return true;
    }
    return false;
  }

  async #send({ group: id, incarnation, index }: WantedSnapshot, to: number): Promise<undefined> {
    const { context, sender } = this.#snapshots;
    const group = context.groups.set.get(id);
    if (group?.incarnation !== incarnation) throw groupNotFound(id);
    const refusal = context.loop.refusal() ?? group.refusal();
    if (refusal !== undefined) throw refusal;
    if (group.appliedIndex < index) throw notReady(`group ${id} has not applied entry ${index} on this node`);
    await sender.sendToStopped(group, to, index);
    return undefined;
  }
}
