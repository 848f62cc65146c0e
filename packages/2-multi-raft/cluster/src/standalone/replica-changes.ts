import { ConfChangeType, type ConfChangeV2 } from '@flotilla/raft-core';
import { delay } from '@flotilla/runtime';
import { untilAborted } from '../host/async/waits.js';
import { argumentError } from '../host/errors.js';
import type { ConfChanged, WaitOptions } from '../host/group-set/hosted-groups.js';
import type { Group } from '../host/group/group.js';
import { type FounderChecks, otherGroup } from './founder-checks.js';
import { CONFIRM_MS } from './group-admission.js';
import { idsIn } from './member-change.js';
import { checkMajority, hasMajority } from './member-majority.js';
import type { PeerReplicas } from './peer-replicas.js';
import type { NodeParts } from './node-parts.js';

/** Wait before other nodes are asked again (ms). */
const PAUSE_MS = 10;
/** Wait between two looks at this node's own replica (ms). */
const LOOK_MS = 1;

const ADVICE =
  'Each new voter must run, be listed in setMembers, and have called joinGroup. Start the voters that are down, or ' +
  'replace them in the same change';

/** Changes the members of a MultiRaft's groups, and refuses a change that would end a group. */
export class ReplicaChanges {
  readonly #parts: NodeParts;
  readonly #members: ReadonlyMap<number, string>;
  readonly #peers: PeerReplicas;
  readonly #founders: FounderChecks;

  constructor(parts: NodeParts, members: ReadonlyMap<number, string>, peers: PeerReplicas, founders: FounderChecks) {
    this.#parts = parts;
    this.#members = members;
    this.#peers = peers;
    this.#founders = founders;
  }

  async change(group: number, change: ConfChangeV2, options: WaitOptions): Promise<ConfChanged> {
    const { groups } = this.#parts;
    const replica = groups.set.get(group);
    // The group itself refuses these.
    if (replica?.isLeader !== true) return groups.proposeConfChange(group, change, options);
    this.#checkIds(replica, change);
    // A change without doubts is proposed in this turn, so it keeps its place among the caller's other calls.
    if (this.#suspects(replica, change).length > 0 || !this.#isSafe(replica, change, []))
      await untilAborted<void>('a membership change', options.signal, (resolve, reject) => {
        this.#awaitSafety(replica, change).then(resolve, reject);
      });
    const changed = await groups.proposeConfChange(group, change, options);
    await this.#awaitRelease(replica, options);
    return changed;
  }

  /** The removal of an unknown node changes nothing, and may be the repeat of an earlier one. */
  #checkIds(replica: Group, { changes }: ConfChangeV2): void {
    for (const { type, nodeId } of changes) {
      if (type !== ConfChangeType.AddNode || this.#members.has(nodeId) || replica.confState.voters.includes(nodeId))
        continue;
      const listed = `node ${nodeId} is not among the members ${[...this.#members.keys()].join(', ')}`;
      throw argumentError('changes', `${listed}. Check the id, or first give its address to setMembers`);
    }
  }

  /** New members that held another group of this id when they last answered. */
  #suspects(replica: Group, { changes }: ConfChangeV2): number[] {
    const own = idsIn(replica.confState);
    return changes
      .filter(({ type, nodeId }) => type !== ConfChangeType.RemoveNode && !own.includes(nodeId))
      .map(({ nodeId }) => nodeId)
      .filter((node) => this.#founders.holdsOtherGroup(this.#peers.known(node, replica.id), replica.id));
  }

  /** @param holders Nodes that have just said that they hold a replica */
  #plan(replica: Group, change: ConfChangeV2, holders: readonly number[]): { voters: number[]; reachable: number[] } {
    const voters = new Set(replica.confState.voters);
    for (const { type, nodeId } of change.changes) {
      if (type === ConfChangeType.AddNode) voters.add(nodeId);
      else voters.delete(nodeId);
    }
    const answers = (node: number): boolean =>
      holders.includes(node) || (replica.raw.match(node) > 0 && replica.isRecentlyActive(node));
    const isReachable = (node: number): boolean =>
      node === replica.nodeId || (this.#parts.links.isConnected(node) && answers(node));
    return { voters: [...voters], reachable: [...voters].filter(isReachable) };
  }

  #isSafe(replica: Group, change: ConfChangeV2, holders: readonly number[]): boolean {
    const plan = this.#plan(replica, change, holders);
    const { voters } = replica.confState;
    const keepsVoters = plan.voters.length === voters.length && voters.every((node) => plan.voters.includes(node));
    // The core refuses a group without voters.
    return keepsVoters || plan.voters.length === 0 || hasMajority(plan);
  }

  /** A new node may have been started just now, so it gets a moment to connect and to open its replica. */
  async #awaitSafety(replica: Group, change: ConfChangeV2): Promise<void> {
    const { runtime, links, stopping } = this.#parts;
    const group = replica.id;
    await Promise.all(this.#suspects(replica, change).map((node) => this.#peers.ask(node, group)));
    const deadline = runtime.now() + CONFIRM_MS;
    const holders: number[] = [];
    while (replica.isLeader) {
      const { voters, reachable } = this.#plan(replica, change, holders);
      const unheard = voters.filter((node) => !reachable.includes(node) && links.isConnected(node));
      await Promise.all(
        unheard.map(async (node) => {
          const theirs = await this.#peers.ask(node, group);
          const isEarlierRelease = !this.#peers.isAwaited(node) && this.#peers.known(node, group) === 'unknown';
          if (typeof theirs !== 'string' || isEarlierRelease) holders.push(node);
        }),
      );
      const [suspect] = this.#suspects(replica, change);
      if (suspect !== undefined) throw otherGroup(suspect, group);
      if (this.#isSafe(replica, change, holders)) return;
      if (runtime.now() >= deadline) {
        const plan = { ...this.#plan(replica, change, holders), group, node: change.changes[0]?.nodeId ?? 0 };
        checkMajority(plan, `the members of group ${group} were not changed`, ADVICE);
      }
      await delay(runtime, PAUSE_MS, stopping);
    }
  }

  /**
   * Waits until the group takes the next change, and no longer needs the voters that it has lost. A joint configuration
   * needs them (thesis, section 4.3), and so does a voter that has not applied the change.
   */
  async #awaitRelease(replica: Group, { signal }: WaitOptions): Promise<void> {
    const { runtime, links, stopping } = this.#parts;
    // The change has taken effect, so an abort or a stop only ends the wait.
    const pause = (ms: number): Promise<boolean> =>
      delay(runtime, ms, stopping).then(
        () => signal?.aborted !== true,
        () => false,
      );
    while (replica.isLeader && replica.confState.votersOutgoing.length > 0) if (!(await pause(LOOK_MS))) return;
    const { voters } = replica.confState;
    if (voters.includes(replica.nodeId)) return;
    // This node has led the group, so only it can tell the others that its removal is committed.
    const stillCountsThisNode = async (node: number): Promise<boolean> => {
      const theirs = links.isConnected(node) ? await this.#peers.ask(node, replica.id) : 'unknown';
      const isStillLearner = replica.confState.learners.includes(replica.nodeId);
      return typeof theirs !== 'string' && theirs.members.includes(replica.nodeId) && !isStillLearner;
    };
    const deadline = runtime.now() + CONFIRM_MS;
    while (runtime.now() < deadline && (await Promise.all(voters.map(stillCountsThisNode))).includes(true))
      if (!(await pause(PAUSE_MS))) return;
  }
}
