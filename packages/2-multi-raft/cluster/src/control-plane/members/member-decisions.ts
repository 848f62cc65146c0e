import { notReady } from '@flotilla/errors/internal';
import type { WaitOptions } from '../../host/group-set/hosted-groups.js';
import { FIRST_REPLICAS, isBeingFounded } from '../metadata/being-founded.js';
import { MEMBER_COMMAND, type MemberCommand, type MemberDecision } from '../control/member-requests.js';
import { type LeaderCall, type LeaderFinder, serveOnLeader } from '../control/through-leader.js';
import type { TopologyChange } from '../metadata/cluster-change.js';
import { decideCordon } from './cordons.js';
import { type Asker, decideDeparture } from './departure.js';
import { type DecidingLeader, cancelRemoval } from './drain-changes.js';

/** Decisions about the nodes of the cluster. Group 0's leader makes them; any node can ask for them. */
export class MemberDecisions {
  /** Asks group 0's leader to decide. Rejects as `throughLeader` does. */
  readonly decide: LeaderCall<MemberCommand, MemberDecision>;
  readonly #leader: DecidingLeader;

  constructor(options: DecidingLeader & { readonly leaders: LeaderFinder }) {
    this.#leader = options;
    this.decide = serveOnLeader(options, MEMBER_COMMAND, (command, wait) => this.decideHere(command, wait, 'operator'));
  }

  /**
   * Decides as the leader of group 0, and resolves once the decision is applied. Rejects with NotLeader or NotReady on
   * any other node. What is safe depends on which nodes are reachable now, so the entry records them, and every replica
   * decides alike.
   */
  async decideHere(
    command: MemberCommand,
    wait: WaitOptions = {},
    askedBy: Asker = 'cluster',
  ): Promise<MemberDecision> {
    const leader = this.#leader;
    if (isBeingFounded(leader.metadata.state)) throw notReady(FIRST_REPLICAS);
    if (command.kind === 'remove' || command.kind === 'replace') return decideDeparture(command, leader, wait, askedBy);
    if (command.kind === 'keep') return cancelRemoval(command.node, leader, wait);
    if (command.kind === 'cordon' || command.kind === 'timed-cordon' || command.kind === 'uncordon')
      return decideCordon(command, leader, wait);
    const change: TopologyChange = command.kind === 'add' ? { kind: 'reserve', node: command.node } : command;
    return leader.metadata.proposeAsLeader({ kind: 'topology', change }, wait);
  }
}
