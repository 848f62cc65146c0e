import type { PeerRequests } from '../../host/peers/peer-requests.js';
import type { Peers } from '../peers.js';
import type { LeaderFinder } from '../leaders/through-leader.js';
import type { WaitOptions } from '../../host/multi-raft/hosted-groups.js';
import { LeaderCommand } from '../admin/leader-command.js';
import type { LevelRaiser } from './level-raiser.js';
import { decideMemberCommand, type DecidingLeader } from '../admin/member-commands.js';
import { FORWARD_MEMBER_COMMAND, MEMBER_COMMAND, type MemberCommand, type MemberDecision } from '../member-requests.js';
import type { MetadataGroup } from '../metadata/metadata-group.js';

/** Options for `MemberDecisions`. */
export interface MemberDecisionsOptions {
  readonly metadata: MetadataGroup;
  readonly leaders: LeaderFinder;
  readonly peers: Peers;
  readonly levels: LevelRaiser;
  readonly facts: DecidingLeader['facts'];
}

/** Decisions about the nodes of the cluster. Group 0's leader makes them; any node can ask for them. */
export class MemberDecisions {
  readonly #options: MemberDecisionsOptions;
  readonly #commands: LeaderCommand<MemberCommand, MemberDecision>;

  constructor(options: MemberDecisionsOptions) {
    const { leaders, peers } = options;
    this.#options = options;
    this.#commands = new LeaderCommand({
      leaders,
      peers,
      carryOut: (command, wait) => this.decideHere(command, wait),
      request: MEMBER_COMMAND,
      forwardRequest: FORWARD_MEMBER_COMMAND,
    });
  }

  /** Has group 0's leader decide. Rejects as `throughLeader` does. */
  decide(command: MemberCommand, wait: WaitOptions): Promise<MemberDecision> {
    return this.#commands.send(command, wait);
  }

  /** Decides as the leader of group 0. Rejects with NotLeader or NotReady on any other node. */
  decideHere(command: MemberCommand, wait: WaitOptions = {}): Promise<MemberDecision> {
    return decideMemberCommand(command, this.#options, wait);
  }

  /** Answers commands of other members from now on. */
  answer(requests: PeerRequests): void {
    this.#commands.answer(requests);
  }
}
