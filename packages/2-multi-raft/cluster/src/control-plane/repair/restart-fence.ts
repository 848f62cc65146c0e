import { METADATA_GROUP } from '@flotilla/routing';
import type { Runtime } from '@flotilla/runtime';
import type { Peers } from '../control/peers.js';
import type { MetadataView } from '../metadata/metadata-view.js';
import { isMajority } from '../placement/placement-plan.js';

/** Election timeouts after which a node votes anyway: data groups must not depend on group 0. */
const TIMEOUT_ELECTIONS = 20;

/**
 * Keeps nodes that a repair took out of the cluster from electing a leader among themselves when they start again.
 * A majority of group 0 knows of each repair, and refuses their connections. So a node that has just started votes in
 * data groups only once it is connected to a member of every such majority.
 */
export class RestartFence {
  readonly #runtime: Runtime;
  readonly #view: MetadataView;
  readonly #peers: Pick<Peers, 'isReachable'>;
  /** When the fence opens at the latest; 0: it is open. */
  #untilMs: number;

  constructor(runtime: Runtime, view: MetadataView, peers: Pick<Peers, 'isReachable'>, electionTimeoutMs: number) {
    this.#runtime = runtime;
    this.#view = view;
    this.#peers = peers;
    this.#untilMs = runtime.now() + TIMEOUT_ELECTIONS * electionTimeoutMs;
  }

  mayVote(group: number): boolean {
    if (this.#untilMs === 0 || group === METADATA_GROUP) return true;
    const voters = this.#view.state.routing.groups.get(METADATA_GROUP)?.voters ?? [];
    const mayBeRepaired = isMajority(voters, (node) => !this.#peers.isReachable(node));
    if (!mayBeRepaired || this.#runtime.now() >= this.#untilMs) this.#untilMs = 0;
    return this.#untilMs === 0;
  }
}
