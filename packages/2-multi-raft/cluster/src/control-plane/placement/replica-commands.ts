import { isFlotillaError, notReady, timedOut } from '@flotilla/errors/internal';
import { withDeadline } from '@flotilla/runtime';
import { wrongLeader } from '../../host/errors.js';
import type { HostedGroups, WaitOptions } from '../../host/group-set/hosted-groups.js';
import { wishesOf } from '../../host/group/leader-wishes.js';
import type { ControlContext } from '../control/control-context.js';
import {
  CATCH_UP,
  CHANGE_MEMBERSHIP,
  type MembershipAnswer,
  type MembershipCommand,
  OPEN_REPLICA,
  type OpenReplica,
  TRANSFER,
  type TransferCommand,
} from '../control/member-requests.js';
import { REQUEST_TIMEOUT_MS } from '../control/peers.js';
import { changeMembership } from './membership-changes.js';
import type { ReplicaKeeper } from './replica-keeper.js';

/**
 * Hands this node's leadership to `to`. If a third node wins the election, it rejects with NotLeader, so that the
 * caller asks that one.
 */
export async function transferTo(
  groups: Pick<HostedGroups, 'transferLeadership' | 'status' | 'set'>,
  { group, to, isOptional }: TransferCommand,
  wait: WaitOptions,
): Promise<void> {
  const all = wishesOf(groups.set.get(group));
  const wishes = isOptional === true ? all : undefined;
  if (wishes?.hasLongWork === true) throw notReady(`the leader of group ${group} would lose long work`);
  if (wishes?.unfitLeaders.includes(to) === true || all.barredLeaders?.includes(to) === true)
    throw notReady(`node ${to} declines to lead group ${group}`);
  await groups.transferLeadership(group, to, wait);
  const { leader } = groups.status(group);
  if (leader === undefined || leader === to) return;
  throw wrongLeader(
    { group, leader },
    `the leadership of group ${group} moved, but to node ${leader} and not to node ${to}`,
    { outcome: 'unknown' },
  );
}

/** Options for `ReplicaCommands`. */
export interface ReplicaCommandsOptions extends Pick<ControlContext, 'runtime' | 'groups' | 'peers' | 'view'> {
  readonly replicas: ReplicaKeeper;
}

/** Commands about one replica. They run directly on this node, and by request on others. */
export class ReplicaCommands {
  readonly #options: ReplicaCommandsOptions;

  constructor(options: ReplicaCommandsOptions) {
    this.#options = options;
  }

  /** Asks a node to open an empty replica, which the group's leader fills. */
  async openReplica(node: number, replica: OpenReplica): Promise<void> {
    const { peers, replicas } = this.#options;
    if (node === peers.nodeId) await replicas.open(replica);
    else await peers.call(node, OPEN_REPLICA, replica, { group: replica.group });
  }

  /** Asks a group's leader to add or remove a member. */
  changeMembership(leader: number, command: MembershipCommand): Promise<MembershipAnswer> {
    const { peers, groups, view } = this.#options;
    if (leader === peers.nodeId) return changeMembership(groups, view.state, command);
    return peers.call(leader, CHANGE_MEMBERSHIP, command, { group: command.group });
  }

  /** Asks a group's leader to transfer its leadership to `to`, once that node has caught up. */
  async transferLeadership(
    leader: number,
    group: number,
    to: number,
    { isOptional, ...wait }: WaitOptions & Pick<TransferCommand, 'isOptional'> = {},
  ): Promise<void> {
    const { peers, groups } = this.#options;
    if (to !== leader) await this.catchUp(to, group, wait);
    if (leader === peers.nodeId) await transferTo(groups, { group, to, isOptional }, wait);
    else await peers.call(leader, TRANSFER, { group, to, isOptional }, { group, signal: wait.signal });
  }

  /**
   * Waits until a live node has applied what the group has committed. A replica can have the whole log and still
   * restore a snapshot. As the leader it would stall its group, and Raft's transfer only checks the log (thesis,
   * section 3.10).
   *
   * @throws Timeout, GroupStopped
   */
  async catchUp(node: number, group: number, { signal }: WaitOptions): Promise<void> {
    const { peers } = this.#options;
    try {
      if (node === peers.nodeId) await this.#catchUpHere(group, signal);
      else if (peers.isAlive(node)) await peers.call(node, CATCH_UP, group, { group, signal });
    } catch (error) {
      // The caller's next step reports other failures better.
      if (isFlotillaError(error, 'Timeout') || isFlotillaError(error, 'GroupStopped')) throw error;
    }
  }

  #catchUpHere(group: number, signal: AbortSignal | undefined): Promise<unknown> {
    const { runtime, groups } = this.#options;
    const ms = REQUEST_TIMEOUT_MS;
    const expired = (): Error =>
      timedOut(CATCH_UP.name, ms, { message: `this node did not catch up with group ${group} within ${ms} ms` });
    return withDeadline(runtime, { ms, signal, expired }, (end) => groups.readIndex(group, { signal: end }));
  }
}
