import { METADATA_GROUP } from '@flotilla/routing';
import type { PeerRequests, RequestKind } from '../../host/peers/peer-requests.js';
import type { Peers } from '../peers.js';
import { type LeaderFinder, throughLeader, type WaysToLeader } from '../leaders/through-leader.js';
import type { WaitOptions } from '../../host/multi-raft/hosted-groups.js';

/** Options for a `LeaderCommand`. */
export interface LeaderCommandOptions<Q, A> {
  readonly leaders: LeaderFinder;
  readonly peers: Peers;
  /** Carries the command out on this node. Rejects with NotLeader or NotReady if this node does not lead group 0. */
  readonly carryOut: (command: Q, wait: WaitOptions) => Promise<A>;
  /** The request to the leader. */
  readonly request: RequestKind<Q, A>;
  /** The request to another member, which passes the command on to the leader. */
  readonly forwardRequest: RequestKind<Q, A>;
}

/** A kind of command that only the leader of group 0 can carry out. Any node can send it. */
export class LeaderCommand<Q, A> {
  readonly #options: LeaderCommandOptions<Q, A>;

  constructor(options: LeaderCommandOptions<Q, A>) {
    this.#options = options;
  }

  /** Runs the command on the leader: locally, directly, or through another member. Rejects as `throughLeader` does. */
  send(command: Q, wait: WaitOptions): Promise<A> {
    const { leaders, peers, forwardRequest } = this.#options;
    return throughLeader(leaders, METADATA_GROUP, {
      ...this.#ways(command, wait),
      forwarded: (node) => peers.call(node, forwardRequest, command, wait),
    });
  }

  /** Answers both requests from now on. */
  answer(requests: PeerRequests): void {
    const { leaders, carryOut, request, forwardRequest } = this.#options;
    requests.handle(request, (command, _from, signal) => carryOut(command, { signal }));
    // Not forwarded once more: one hop, so that commands cannot go in circles.
    requests.handle(forwardRequest, (command, _from, signal) =>
      throughLeader(leaders, METADATA_GROUP, this.#ways(command, { signal })),
    );
  }

  #ways(command: Q, wait: WaitOptions): WaysToLeader<A> {
    const { peers, carryOut, request } = this.#options;
    return {
      here: () => carryOut(command, wait),
      there: (node) => peers.call(node, request, command, wait),
    };
  }
}
