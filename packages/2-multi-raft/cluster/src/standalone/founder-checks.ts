import { FlotillaError } from '@flotilla/errors';
import { delay } from '@flotilla/runtime';
import { refuseOption } from '../host/options/option-checks.js';
import { CONFIRM_MS, editedList, PROBE_PAUSE_MS, secondGroup } from './group-admission.js';
import type { LeftGroups } from './left-groups.js';
import { idsIn } from './member-change.js';
import type { PeerReplica, PeerReplicas, ReplicaSummary } from './peer-replicas.js';
import type { ReplicaList } from './replica-list.js';
import type { NodeParts } from './node-parts.js';

const HOW_TO_GROW = 'call joinGroup on each new node, and changeMembers on the leader';
/** A node whose messages are ignored is asked again after this long, since it may have been corrected (ms). */
const ASK_AGAIN_MS = 1_000;

/** What `addGroup` does: it founds the group, opens an empty replica of a group that exists, or does nothing. */
export type Opening = 'found' | 'join' | 'skip';

/** The parts of a MultiRaft that the checks read. */
export interface FounderRecords {
  readonly members: ReadonlyMap<number, string>;
  readonly replicas: ReplicaList;
  readonly leftGroups: LeftGroups;
}

/**
 * Keeps a MultiRaft from running two groups under one id. That happens if a program edits the list that it gives to
 * `addGroup`: the new nodes found an empty group, and may be a majority of it (thesis, section 4.1). It also happens
 * if founders that have left a group call `addGroup` again.
 */
export class FounderChecks {
  readonly #parts: NodeParts;
  readonly #members: ReadonlyMap<number, string>;
  readonly #replicas: ReplicaList;
  readonly #leftGroups: LeftGroups;
  readonly #peers: PeerReplicas;
  /** When each node whose messages are ignored was last asked (ms). */
  readonly #askedAtMs = new Map<number, number>();
  readonly #reported = new Set<number>();

  constructor(parts: NodeParts, { members, replicas, leftGroups }: FounderRecords, peers: PeerReplicas) {
    this.#parts = parts;
    this.#members = members;
    this.#replicas = replicas;
    this.#leftGroups = leftGroups;
    this.#peers = peers;
  }

  /** Checks the list of `addGroup`, which is ascending. Rejects with InvalidConfig. */
  async check(group: number, voters: readonly number[]): Promise<Opening> {
    if (this.#replicas.get(group) === undefined) return this.#checkNew(group, voters);
    await this.#checkHeld(group, voters);
    return 'found';
  }

  /** Call it before a replica is deleted. It notes whether the group goes on without this node, or ends with it. */
  async leave(group: number): Promise<void> {
    const { groups, stopping, watchSave } = this.#parts;
    const founders = this.#replicas.get(group) && this.#foundersOf(group);
    const members = this.#membersOf(group);
    if (founders === undefined || members.length === 0) return;
    if (!members.includes(groups.nodeId)) return this.#leftGroups.add({ group, founders, successors: members });
    // This replica may have missed its own removal. The caller does not wait for the answers, which may never come.
    const ask = async (node: number): Promise<void> => {
      const theirs = await this.#peers.ask(node, group);
      if (typeof theirs === 'string' || theirs.members.length === 0 || theirs.members.includes(groups.nodeId)) return;
      if (!stopping.aborted) await this.#leftGroups.add({ group, founders, successors: theirs.members });
    };
    for (const node of members) if (this.#parts.links.isConnected(node)) watchSave(ask(node));
    return this.#leftGroups.delete(group);
  }

  /** Stops a replica that was just founded if another founder has got the group since it listed its replicas. */
  confirm(group: number, voters: readonly number[]): void {
    const { groups, links } = this.#parts;
    const replica = groups.set.get(group);
    const connected = voters.filter(
      (node) => links.isConnected(node) && typeof this.#peers.known(node, group) === 'string',
    );
    const check = async (node: number): Promise<void> => {
      const theirs = await this.#peers.ask(node, group);
      if (typeof theirs !== 'string') this.#checkAgrees(node, theirs, voters);
    };
    for (const node of connected) check(node).catch((error) => replica?.fail(error));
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
    const own = this.#foundersOf(group) ?? [];
    return !isSameList(theirs.founders, own) && theirs.founders.includes(this.#parts.groups.nodeId);
  }

  /** A founder that has left and joined again still knows them. */
  #foundersOf(group: number): readonly number[] | undefined {
    return this.#replicas.get(group)?.founders ?? this.#leftGroups.get(group)?.founders;
  }

  async #checkNew(group: number, voters: readonly number[]): Promise<Opening> {
    const { nodeId } = this.#parts.groups;
    const others = [...this.#members.keys()].filter((node) => node !== nodeId);
    const left = this.#leftGroups.get(group);
    const successors = left !== undefined && isSameList(left.founders, voters) ? left.successors : undefined;
    await Promise.all(others.map((node) => this.#peers.firstList(node)));
    const isAsFounded = (theirs: ReplicaSummary): boolean =>
      isSameList(theirs.founders, voters) && (theirs.members.length === 0 || isSameList(theirs.members, voters));
    // Only what speaks against founding is asked again.
    const doubtful = others.filter((node) => {
      const theirs = this.#peers.known(node, group);
      return successors?.includes(node) === true || (typeof theirs !== 'string' && !isAsFounded(theirs));
    });
    const answers = await Promise.all(
      doubtful.map(async (node) => [node, await this.#peers.ask(node, group)] as const),
    );
    let opening: Opening = 'found';
    for (const [node, theirs] of answers) {
      const isSuccessor = successors?.includes(node) === true;
      if (theirs === 'unknown' && isSuccessor) return 'skip';
      if (typeof theirs === 'string') continue;
      const hasOtherFounders = theirs.founders.length > 0 && !isSameList(theirs.founders, voters);
      if (voters.includes(node) && (hasOtherFounders || successors === undefined))
        this.#checkAgrees(node, theirs, voters);
      if (hasOtherFounders) continue;
      const isOnlyWitness = theirs.founders.length === 0 && theirs.members.length > 0 && successors === undefined;
      if (isOnlyWitness && voters.every((voter) => voter === nodeId || this.#peers.known(voter, group) === 'none')) {
        const advice = `Call joinGroup if that group goes on, or else removeGroup on node ${node}`;
        refuseOption('voters', `group ${group}: ${secondGroup(node, undefined)}. ${advice}`);
      }
      // The group goes on without this node, or may do so.
      if (theirs.members.length === 0 ? isSuccessor : !theirs.members.includes(nodeId)) return 'skip';
      if (theirs.members.length > 0 && !isAsFounded(theirs)) opening = 'join';
    }
    return opening;
  }

  /** @throws InvalidConfig if a listed founder's own replica shows that the group was not founded by `voters` */
  #checkAgrees(node: number, { group, founders, members }: ReplicaSummary, voters: readonly number[]): void {
    const isMember = members.length === 0 || members.includes(this.#parts.groups.nodeId);
    if (founders.length > 0 ? isSameList(founders, voters) : isMember) return;
    const reason = secondGroup(node, founders.length > 0 ? founders : undefined);
    refuseOption('voters', `group ${group}: ${reason}. To add this node to that group, ${HOW_TO_GROW}`);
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
      const { isReplaying } = replica;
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
