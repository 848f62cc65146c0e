import { hasQuorum } from '@flotilla/routing/internal';
import type { MetadataAuthority } from '../control/metadata-group.js';
import type { Peers } from '../control/peers.js';
import type { LeaderFinder } from '../control/through-leader.js';

/** Pauses the rebalancer while groups elect their leaders. */
export interface ElectionGate {
  /** The groups that are electing a leader. Sweeps wait until there are none. */
  electing(): readonly number[];
}

/**
 * A group is electing if it has a reachable majority and no leader. One without a majority may stay so for days, and
 * does not block moves.
 */
export class LeaderlessGate implements ElectionGate {
  readonly #metadata: Pick<MetadataAuthority, 'state'>;
  readonly #leaders: Pick<LeaderFinder, 'leaderOf'>;
  readonly #peers: Pick<Peers, 'nodeId' | 'isAlive'>;

  constructor(
    metadata: Pick<MetadataAuthority, 'state'>,
    leaders: Pick<LeaderFinder, 'leaderOf'>,
    peers: Pick<Peers, 'nodeId' | 'isAlive'>,
  ) {
    this.#metadata = metadata;
    this.#leaders = leaders;
    this.#peers = peers;
  }

  electing(): readonly number[] {
    const { routing, topology } = this.#metadata.state;
    const peers = this.#peers;
    const reachable = new Set([...topology.nodes.keys()].filter((id) => id === peers.nodeId || peers.isAlive(id)));
    return [...routing.groups.keys()].filter(
      (group) => this.#leaders.leaderOf(group) === undefined && hasQuorum({ table: routing, reachable }, group),
    );
  }
}
