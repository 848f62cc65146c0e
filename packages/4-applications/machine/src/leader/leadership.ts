import { type ClusterNode, regainLeadership } from '@flotilla/cluster/internal';
import { notReady } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import type { MemberCode } from '../replica/member-code.js';

type MayLead = (group: number, member: number) => boolean;

export function leads(node: ClusterNode, group: number): boolean {
  try {
    return node.groupStatus(group).role === 'leader';
  } catch {
    // The node has failed, or the replica is just being opened or dropped.
    return false;
  }
}

/** Moves the leadership of a group to where a command can take effect. */
export class Leadership {
  readonly #node: ClusterNode;
  readonly #runtime: Runtime;
  readonly #members: MemberCode;
  readonly #mayLead: MayLead;
  readonly #handingOver = new Set<number>();

  constructor(node: ClusterNode, runtime: Runtime, members: MemberCode, mayLead: MayLead) {
    this.#mayLead = mayLead;
    this.#node = node;
    this.#runtime = runtime;
    this.#members = members;
  }

  leads(group: number): boolean {
    return leads(this.#node, group);
  }

  /** Leaves out the members whose release is held or withdrawn, which would hand the group back. */
  possibleLeaders(group: number, members: readonly number[]): readonly number[] {
    return members.filter((member) => this.#mayLead(group, member));
  }

  /** @throws {FlotillaError} NotReady if one of these members can lead the group, so that the caller tries there */
  handOverTo(group: number, better: readonly number[]): void {
    if (better.length === 0) return;
    const node = this.#node;
    const { members, role } = node.groupStatus(group);
    const next = members.find(
      (voter) => better.includes(voter) && this.#members.isAlive(voter) && this.#mayLead(group, voter),
    );
    if (next === undefined) return;
    if (role === 'leader' && !this.#handingOver.has(group)) {
      this.#handingOver.add(group);
      // After a failure, the caller's next attempt starts another transfer.
      void Promise.allSettled([node.transfer(group, next)]).then(() => this.#handingOver.delete(group));
    }
    throw notReady(
      `member ${node.nodeId} has other code than the cluster, and leaves group ${group} to member ${next}`,
    );
  }

  /** Call it after a long run of user code. */
  regain(group: number): Promise<void> {
    return regainLeadership(this.#node, this.#runtime, group);
  }
}
