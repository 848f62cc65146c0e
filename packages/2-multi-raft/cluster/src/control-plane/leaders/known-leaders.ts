import { type LeaderHint, LeaderHints } from '@flotilla/routing';
import type { LeaderChange } from '../../host/group/group-status.js';
import type { Peers } from '../control/peers.js';
import type { LeaderFinder } from '../control/through-leader.js';
import type { MetadataView } from '../metadata/metadata-view.js';

/** The last known leader of each group: from the local replica or the latest announcement, whichever is newer. */
export class KnownLeaders implements LeaderFinder {
  readonly hints: LeaderHints = new LeaderHints();
  readonly #peers: Peers;
  readonly #view: MetadataView;
  /** The leaders as the local replicas see them; 0: unknown. */
  readonly #live = new Map<number, LeaderHint>();

  constructor(peers: Peers, view: MetadataView) {
    this.#peers = peers;
    this.#view = view;
  }

  get nodeId(): number {
    return this.#peers.nodeId;
  }

  leaderOf(group: number): number | undefined {
    const hint = this.hints.get(group);
    const live = this.#live.get(group);
    // A replica that was removed from its group hears of no later election.
    const isReplicaBehind = hint !== undefined && hint.term > (live?.term ?? 0);
    return isReplicaBehind || live === undefined || live.leader === 0 ? hint?.leader : live.leader;
  }

  learnLeader(group: number, leader: number | undefined): void {
    if (leader === undefined) this.hints.forget(group);
    else this.hints.learn(group, leader, this.hints.get(group)?.term ?? 0);
  }

  /** Connected members, those that replicate the group first: they are more likely to be connected to its leader. */
  forwarders(group: number): readonly number[] {
    const voters = this.#view.state.routing.groups.get(group)?.voters ?? [];
    const connected = this.#peers.connected();
    const votes = (node: number): boolean => voters.includes(node);
    return [...connected.filter(votes), ...connected.filter((node) => !votes(node))];
  }

  /** Records a local replica's new leader or term. Returns whether the leader changed. */
  changed({ group, leader, term }: LeaderChange): boolean {
    const before = this.#live.get(group)?.leader ?? 0;
    this.#live.set(group, { leader, term });
    if (leader === 0) this.hints.forget(group);
    else this.hints.learn(group, leader, term);
    return leader !== before;
  }

  /** A replica that has stopped hears of no later election, and no longer leads. */
  stopped(group: number): void {
    this.#live.delete(group);
    if (this.hints.get(group)?.leader === this.nodeId) this.hints.forget(group);
  }

  /** Forgets a replica that was removed. */
  dropped(group: number): void {
    this.#live.delete(group);
  }
}
