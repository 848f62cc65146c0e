import { FlotillaError } from '@flotilla/errors';
import { delay } from '@flotilla/runtime';
import { refuseOption } from '../host/options/option-checks.js';
import { CONFIRM_MS, editedList, PROBE_PAUSE_MS, secondGroup } from './group-admission.js';
import { idsIn } from './member-change.js';
import type { PeerReplica, PeerReplicas } from './peer-replicas.js';
import type { ReplicaList } from './replica-list.js';
import type { NodeParts } from './standalone-node.js';

const HOW_TO_GROW = 'call joinGroup on each new node, and changeMembers on the leader';
/** A node whose messages are ignored is asked again after this long, since it may have been corrected (ms). */
const ASK_AGAIN_MS = 1_000;

/**
 * Keeps a MultiRaft from running two groups under one id. That happens if a program edits the list that it gives to
 * `addGroup`: the new nodes found an empty group, and may be a majority of it (thesis, section 4.1).
 */
export class FounderChecks {
  readonly #parts: NodeParts;
  readonly #replicas: ReplicaList;
  readonly #peers: PeerReplicas;
  /** When each node whose messages are ignored was last asked (ms). */
  readonly #askedAtMs = new Map<number, number>();
  readonly #reported = new Set<number>();

  constructor(parts: NodeParts, replicas: ReplicaList, peers: PeerReplicas) {
    this.#parts = parts;
    this.#replicas = replicas;
    this.#peers = peers;
  }

  /** Checks the list of `addGroup`, which is ascending. Rejects with InvalidConfig. */
  check(group: number, voters: readonly number[]): Promise<void> {
    return this.#replicas.get(group) === undefined ? this.#checkNew(group, voters) : this.#checkHeld(group, voters);
  }

  /** Stops a replica that was just founded if another founder has got the group since it listed its replicas. */
  confirm(group: number, voters: readonly number[]): void {
    const { groups, links } = this.#parts;
    const replica = groups.set.get(group);
    const connected = voters.filter((node) => links.isConnected(node));
    for (const node of connected) this.#refuseOtherGroup(node, group, voters).catch((error) => replica?.fail(error));
  }

  /** Whether the replica of a group may take messages from a node. It always hears its own members. */
  mayHear(node: number, group: number): boolean {
    const isAwaited = this.#peers.isAwaited(node);
    if (!isAwaited && !this.holdsOtherGroup(this.#peers.known(node, group), group)) return true;
    const applied = this.#membersOf(group);
    // A replica that has applied nothing yet is replaying its log, or waits to be added.
    const members = applied.length > 0 ? applied : this.#replicas.get(group)?.founders;
    if (members === undefined || members.includes(node)) return true;
    this.#askAgain(node);
    if (!isAwaited) this.#report(node, group);
    return false;
  }

  /** Whether a peer's replica was founded with a list that names this node, although this node had another list. */
  holdsOtherGroup(theirs: PeerReplica, group: number): boolean {
    if (typeof theirs === 'string') return false;
    const own = this.#replicas.get(group)?.founders ?? [];
    return !isSameList(theirs.founders, own) && theirs.founders.includes(this.#parts.groups.nodeId);
  }

  async #checkNew(group: number, voters: readonly number[]): Promise<void> {
    const others = voters.filter((node) => node !== this.#parts.groups.nodeId);
    await Promise.all(others.map((node) => this.#peers.firstList(node)));
    const suspects = others.filter((node) => this.#contradicts(this.#peers.known(node, group), voters));
    await Promise.all(suspects.map((node) => this.#refuseOtherGroup(node, group, voters)));
  }

  async #refuseOtherGroup(node: number, group: number, voters: readonly number[]): Promise<void> {
    const theirs = await this.#peers.ask(node, group);
    if (typeof theirs === 'string' || !this.#contradicts(theirs, voters)) return;
    const reason = secondGroup(node, theirs.founders.length > 0 ? theirs.founders : undefined);
    refuseOption('voters', `group ${group}: ${reason}. To add this node to that group, ${HOW_TO_GROW}`);
  }

  /** Whether a listed founder's own replica shows that the group was not founded by `voters`. */
  #contradicts(theirs: PeerReplica, voters: readonly number[]): boolean {
    if (typeof theirs === 'string') return false;
    if (theirs.founders.length > 0) return !isSameList(theirs.founders, voters);
    return theirs.members.length > 0 && !theirs.members.includes(this.#parts.groups.nodeId);
  }

  async #checkHeld(group: number, voters: readonly number[]): Promise<void> {
    const { runtime, groups, links, stopping } = this.#parts;
    const founders = this.#replicas.get(group)?.founders;
    if (founders === undefined || isSameList(founders, voters)) return;
    const explains = (members: readonly number[]): boolean => explainsList(founders, members, voters);
    const deadline = runtime.now() + CONFIRM_MS;
    // The replica may still replay its log, or the members may have changed while this node was down.
    while (!explains(this.#membersOf(group))) {
      const replica = groups.set.get(group);
      // A replica that has stopped reports its own error.
      if (replica?.state !== 'running') return;
      const isReplaying = replica.appliedIndex < replica.raw.commit;
      if (!isReplaying) {
        const others = voters.filter((node) => links.isConnected(node));
        const answers = await Promise.all(others.map((node) => this.#peers.ask(node, group)));
        const isSameGroup = (theirs: readonly number[]): boolean => theirs.length === 0 || isSameList(theirs, founders);
        if (answers.some((one) => typeof one !== 'string' && isSameGroup(one.founders) && explains(one.members)))
          return;
        if (runtime.now() >= deadline) {
          const reason = editedList(this.#membersOf(group), voters);
          refuseOption(
            'voters',
            `group ${group}: ${reason}. Give addGroup ${founders.join(', ')} as before, then ${HOW_TO_GROW}`,
          );
        }
      }
      await delay(runtime, isReplaying ? 1 : PROBE_PAUSE_MS, stopping);
    }
  }

  #membersOf(group: number): readonly number[] {
    const confState = this.#parts.groups.set.get(group)?.confState;
    return confState === undefined ? [] : idsIn(confState);
  }

  #askAgain(node: number): void {
    const nowMs = this.#parts.runtime.now();
    if (nowMs - (this.#askedAtMs.get(node) ?? -Infinity) < ASK_AGAIN_MS) return;
    this.#askedAtMs.set(node, nowMs);
    void this.#peers.refresh(node);
  }

  #report(node: number, group: number): void {
    if (this.#reported.has(node)) return;
    this.#reported.add(node);
    console.warn(`flotilla: member ${this.#parts.groups.nodeId} ignores a replica: ${otherGroup(node, group).message}`);
  }
}

/** The refusal of a node that has founded a second group with the same id. */
export function otherGroup(node: number, group: number): FlotillaError<'UnsafeMembershipChange'> {
  return new FlotillaError('UnsafeMembershipChange', {
    message:
      `node ${node} has founded another group ${group}, with another list of voters. To add that node to this group, ` +
      `call removeGroup on it, which deletes the commands of the other group. Then ${HOW_TO_GROW}`,
    details: { node, group, voters: 0, required: 0 },
  });
}

/**
 * Whether changes of members explain a list that differs from the founders. A replica does not remember its former
 * members, so after a change it refuses only a list whose unknown nodes could elect a leader by themselves. Fewer new
 * nodes are refused by their own `addGroup`.
 */
function explainsList(founders: readonly number[], members: readonly number[], given: readonly number[]): boolean {
  if (members.length === 0 || isSameList(members, founders)) return false;
  const unknown = given.filter((node) => !members.includes(node) && !founders.includes(node));
  return unknown.length <= given.length / 2;
}

function isSameList(one: readonly number[], other: readonly number[]): boolean {
  return one.length === other.length && one.every((node, at) => node === other[at]);
}
