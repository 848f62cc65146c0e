import type { Peers } from '../liveness/peers.js';
import type { WaitOptions } from '../multi-raft/hosted-groups.js';
import type { GroupHost } from './group-host.js';
import { changeMembership } from './membership-changes.js';
import {
  CHANGE_MEMBERSHIP,
  type MembershipAnswer,
  type MembershipCommand,
  OPEN_REPLICA,
  type OpenReplica,
  TRANSFER,
} from './membership-requests.js';
import type { ReplicaKeeper } from './replica-keeper.js';

/** Commands about one replica. They run directly on this node, and by request on others. */
export class ReplicaCommands {
  readonly #groups: GroupHost;
  readonly #replicas: ReplicaKeeper;
  readonly #peers: Peers;

  constructor(groups: GroupHost, replicas: ReplicaKeeper, peers: Peers) {
    this.#groups = groups;
    this.#replicas = replicas;
    this.#peers = peers;
  }

  /** Has a node open an empty replica, for the group's leader to fill. */
  async openReplica(node: number, replica: OpenReplica): Promise<void> {
    if (node === this.#peers.nodeId) await this.#replicas.open(replica);
    else await this.#peers.call(node, OPEN_REPLICA, replica, { group: replica.group });
  }

  /** Has a group's leader add or remove a member. */
  changeMembership(leader: number, command: MembershipCommand): Promise<MembershipAnswer> {
    if (leader === this.#peers.nodeId) return changeMembership(this.#groups, command);
    return this.#peers.call(leader, CHANGE_MEMBERSHIP, command, { group: command.group });
  }

  /** Has a group's leader hand its leadership to `to`. */
  async transferLeadership(leader: number, group: number, to: number, wait: WaitOptions = {}): Promise<void> {
    if (leader === this.#peers.nodeId) await this.#groups.transferLeadership(group, to, wait);
    else await this.#peers.call(leader, TRANSFER, { group, to }, { group, signal: wait.signal });
  }
}
