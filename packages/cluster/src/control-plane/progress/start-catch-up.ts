import { votersMax } from '@flotilla/routing/internal';
import type { ControlContext } from '../control/control-context.js';
import type { Pass } from '../control/reconcile-loop.js';
import { trailLimitMs } from './trailing-voters.js';

interface StartCatchUpOptions extends Pick<ControlContext, 'config' | 'groups' | 'peers' | 'view' | 'stopping'> {
  /** Whether this node has the cluster's metadata. */
  readonly isReady: () => boolean;
}

interface Round {
  readonly startMs: number;
  /** The sum of the replicas' applied indexes at the start. */
  readonly applied: number;
  /** The groups that have applied what was committed at the start. */
  readonly done: Set<number>;
}

/**
 * Finds out when this node's replicas have caught up after its start.
 *
 * A follower cannot tell from its own log, since a leader never tells it a commit index beyond what it has received. So
 * it makes a linearizable read, which ends when the missing entries or snapshot are applied. Writes go on meanwhile, so
 * the reads are repeated until a round of them is short, or brings nothing new (thesis, section 4.2.1).
 *
 * The result is final: later load or new replicas do not take a server out of service.
 */
export class StartCatchUp {
  readonly #options: StartCatchUpOptions;
  #round: Round | undefined;
  #isDone = false;

  constructor(options: StartCatchUpOptions) {
    this.#options = options;
  }

  get isDone(): boolean {
    return this.#isDone;
  }

  /** Whether the local replica of a group is not known to have caught up. */
  isPending(group: number): boolean {
    return !this.#isDone && this.#round?.done.has(group) !== true;
  }

  reconcile(pass: Pass): void {
    if (this.#isDone) return;
    const { config, groups, isReady } = this.#options;
    const round = (this.#round ??= { startMs: pass.nowMs, applied: this.#applied(), done: new Set() });
    const pending = groups.groupIds().filter((group) => !round.done.has(group));
    for (const group of pending) {
      pass.attempt(`${round.startMs} ${group}`, config.electionTimeoutMs, async () => {
        await this.#catchUp(group);
        round.done.add(group);
      });
    }
    if (pending.length > 0 || !isReady() || this.#isMissingVoter()) return;
    this.#isDone = pass.nowMs - round.startMs <= trailLimitMs(config) || this.#applied() === round.applied;
    this.#round = undefined;
    pass.runAt(pass.nowMs);
  }

  /**
   * Two of three seeds found a cluster whose groups survive no failure until the third votes. If that one were ready
   * before, an operator would stop one of the others.
   */
  #isMissingVoter(): boolean {
    const { view, peers } = this.#options;
    const { routing, targets, topology, replicationFactor, movesPaused } = view.state;
    const own = topology.nodes.get(peers.nodeId);
    if (movesPaused || own?.voter !== true || (own.state !== 'active' && own.state !== 'joining')) return false;
    return [...routing.groups.values()].some(({ group, voters }) => {
      if (voters.length !== 2 || voters.includes(own.id)) return false;
      // The third place may be that of a member which has died.
      const wanted = targets.get(group)?.voters ?? [];
      return wanted.includes(own.id) || (wanted.length === 2 && votersMax(group, replicationFactor) > 2);
    });
  }

  #catchUp(group: number): Promise<unknown> {
    const { groups, stopping: signal } = this.#options;
    const { role, commitIndex } = groups.status(group);
    // A leader has every entry. Its read would wait for a follower that is behind.
    return role === 'leader' ? groups.waitApplied(group, commitIndex, { signal }) : groups.readIndex(group, { signal });
  }

  #applied(): number {
    return this.#options.groups.statuses().reduce((sum, { appliedIndex }) => sum + appliedIndex, 0);
  }
}
