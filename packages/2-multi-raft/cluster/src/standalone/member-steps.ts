import { encode, flag, optional, struct, utf8, varint } from '@flotilla/bytes/internal';
import { delay } from '@flotilla/runtime';
import { ADDRESSES } from '../host/catalog/roster.js';
import { argumentError, nodeIdCollision } from '../host/errors.js';
import type { Group } from '../host/group/group.js';
import { RequestId, type RequestKind } from '../host/peers/peer-requests.js';
import { wasRemoved } from './group-admission.js';
import type { GroupMembers } from './group-members.js';
import { confChangeOf, type MemberChange } from './member-change.js';
import { checkMajority } from './member-majority.js';
import { ONLY_GROUP } from './members.js';
import type { NodeParts } from './node-parts.js';

/** A member to add, one to remove, or both. */
export interface WantedChange {
  readonly add: { readonly id: number; readonly address: string } | undefined;
  readonly remove: number | undefined;
}

interface StepRequest extends WantedChange {
  /** An earlier step of the same call may have taken effect. */
  readonly isRepeat: boolean;
}

/** Asks the leader for the next step of a change. The answer says what remains; undefined: nothing. */
export const CHANGE_MEMBERS: RequestKind<StepRequest, string | undefined> = /* @__PURE__ */ (() => ({
  id: RequestId.ChangeMembers,
  name: 'change members',
  question: struct<StepRequest>({
    add: optional(struct({ id: varint, address: utf8() })),
    remove: optional(varint),
    isRepeat: flag,
  }),
  answer: optional(utf8()),
}))();

/**
 * The leader's part in changing the members of a RaftNode. Each step follows from the applied configuration alone, so
 * any leader can continue, and a step may be repeated. A new member is a learner until it has caught up (thesis,
 * section 4.2.1). One joint change then swaps it for the old one (section 4.3).
 */
export class MemberSteps {
  readonly #parts: NodeParts;
  readonly #members: GroupMembers;

  constructor(parts: NodeParts, members: GroupMembers) {
    this.#parts = parts;
    this.#members = members;
  }

  /** Does the next step. Resolves with what remains, or with undefined once the change is complete. */
  async next(request: StepRequest): Promise<string | undefined> {
    const { runtime, groups, links, stopping } = this.#parts;
    const committed = await groups.readIndex(ONLY_GROUP);
    // A learner has caught up if it has what was committed a tick ago.
    await delay(runtime, groups.set.defaults.tickMs, stopping);
    const group = groups.set.get(ONLY_GROUP) as Group;
    if (!group.isLeader) throw group.requests.notLeader();
    const { voters, learners, votersOutgoing } = group.confState;
    const isChanging = group.requests.confChangesInFlight > 0 || group.raw.pendingConfIndex > group.appliedIndex;
    if (isChanging || votersOutgoing.length > 0) return 'a change of members is being committed';
    this.#check(request, voters);
    const add = request.add !== undefined && !voters.includes(request.add.id) ? request.add : undefined;
    const remove = [...voters, ...learners].find((id) => id === request.remove);
    if (add === undefined && remove === undefined) return undefined;
    const promotion: MemberChange[] = add === undefined ? [] : [{ addVoter: add.id }];
    if (add !== undefined) {
      const { id, address } = add;
      if (!learners.includes(id) || this.#members.roster?.addresses.get(id) !== address) {
        await this.#propose([{ addLearner: id }], new Map(this.#members.addresses).set(id, address));
        return `member ${id} is catching up`;
      }
      const link = links.report().find(({ node }) => node === id);
      if (link?.connected !== true)
        return `member ${id} must run at ${address} with join: true, and is not connected: ${link?.error ?? 'no answer yet'}`;
      if (group.raw.match(id) < committed) return `member ${id} is catching up`;
    }
    const staying = voters.filter((id) => id !== remove);
    const next = add === undefined ? staying : [...staying, add.id];
    if (remove !== undefined && voters.includes(remove)) this.#checkQuorum(remove, next);
    const active = next.filter((id) => group.isRecentlyActive(id));
    if (active.length <= next.length / 2) return `of the voters ${next.join(', ')}, too few answer`;
    if (remove !== groups.nodeId) {
      await this.#propose(remove === undefined ? promotion : [...promotion, { remove }]);
      return 'a change of members is being committed';
    }
    // A leader that removes itself might stop before the others know, and they would wait for its vote.
    const successor = staying.find((id) => active.includes(id));
    await (successor === undefined ? this.#propose(promotion) : groups.transferLeadership(ONLY_GROUP, successor));
    return 'the leadership is moving';
  }

  async #propose(changes: readonly MemberChange[], addresses = this.#members.addresses): Promise<void> {
    const context = encode(ADDRESSES, addresses);
    await this.#parts.groups.proposeConfChange(ONLY_GROUP, { ...confChangeOf(changes), context });
  }

  #check({ add, remove, isRepeat }: StepRequest, voters: readonly number[]): void {
    const { links, groups } = this.#parts;
    const members = this.#members;
    if (remove !== undefined && !members.addresses.has(remove) && !members.wasRemoved(remove))
      throw argumentError('id', `${remove} is not one of the members ${[...members.addresses.keys()].join(', ')}`);
    if (add === undefined) return;
    const { id, address } = add;
    if (members.wasRemoved(id)) throw nodeIdCollision(id, wasRemoved(id));
    for (const [other, taken] of members.addresses) {
      if (taken === address && other !== id && other !== remove)
        throw argumentError('address', `${address} belongs to member ${other}. To take its place, call replaceMember`);
    }
    if (isRepeat || !voters.includes(id)) return;
    const isDone =
      members.addresses.get(id) === address &&
      (id === groups.nodeId || links.isConnected(id)) &&
      (remove === undefined || members.wasRemoved(remove));
    if (!isDone) throw nodeIdCollision(id, `member ${id} votes already. A new member, or a new disk, needs a new id`);
  }

  /** Refuses a removal after which the group could not commit. */
  #checkQuorum(node: number, voters: readonly number[]): void {
    const { links, groups } = this.#parts;
    const reachable = voters.filter((id) => id === groups.nodeId || links.isConnected(id));
    const advice = 'Start the members that are down, or call addMember or replaceMember first';
    checkMajority({ group: ONLY_GROUP, node, voters, reachable }, `member ${node} was not removed`, advice);
  }
}
