import type { ClusterNode } from '@flotilla/cluster';
import { isFlotillaError } from '@flotilla/errors';
import { notReady } from '@flotilla/errors/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import type { MemberCode } from '../replica/member-code.js';

/** Attempts to lead again, and the pause between them in ms. Together they outlast an election. */
const ATTEMPTS_MAX = 20;
const PAUSE_MS = 100;

/** Moves the leadership of a group to where a command can take effect. */
export class Leadership {
  readonly #node: ClusterNode;
  readonly #runtime: Runtime;
  readonly #members: MemberCode;
  readonly #handingOver = new Set<number>();

  constructor(node: ClusterNode, runtime: Runtime, members: MemberCode) {
    this.#node = node;
    this.#runtime = runtime;
    this.#members = members;
  }

  leads(group: number): boolean {
    try {
      return this.#node.groupStatus(group).role === 'leader';
    } catch {
      // The node has failed, or the replica is just being opened or dropped.
      return false;
    }
  }

  /** @throws {FlotillaError} NotReady if one of these members can lead the group, so that the caller tries there */
  handOverTo(group: number, better: readonly number[]): void {
    if (better.length === 0) return;
    const node = this.#node;
    const { members, role } = node.groupStatus(group);
    const next = members.find((voter) => better.includes(voter) && this.#members.isAlive(voter));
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

  /**
   * Takes the group back if a long run of user code has cost this member its leadership. Otherwise the command would
   * depose each leader in turn, and never take effect. If that fails, the proposal is refused as usual.
   */
  async regain(group: number): Promise<void> {
    const node = this.#node;
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      try {
        // A deposed leader learns of it only from the others.
        await node.readIndex(group);
        if (node.groupStatus(group).role === 'leader') return;
        await node.transfer(group, node.nodeId);
      } catch (error) {
        if (isFlotillaError(error, 'Shutdown') || isFlotillaError(error, 'GroupNotFound')) return;
        await delay(this.#runtime, PAUSE_MS);
      }
    }
  }
}
