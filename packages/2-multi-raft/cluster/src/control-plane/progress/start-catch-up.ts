import type { ControlContext } from '../control/control-context.js';
import type { Pass } from '../control/reconcile-loop.js';
import type { ThirdPlaces } from './third-places.js';
import { trailLimitMs } from './trailing-voters.js';

interface StartCatchUpOptions extends Pick<ControlContext, 'config' | 'groups' | 'stopping'> {
  /** Whether this node has the cluster's metadata. */
  readonly isReady: () => boolean;
  readonly thirdPlaces: ThirdPlaces;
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
    const { config, groups, isReady, thirdPlaces } = this.#options;
    const round = (this.#round ??= { startMs: pass.nowMs, applied: this.#applied(), done: new Set() });
    const pending = groups.groupIds().filter((group) => !round.done.has(group));
    for (const group of pending) {
      pass.attempt(`${round.startMs} ${group}`, config.electionTimeoutMs, async () => {
        await this.#catchUp(group);
        round.done.add(group);
      });
    }
    if (pending.length > 0 || !isReady()) return;
    thirdPlaces.check(pass);
    if (thirdPlaces.groups.length > 0) return;
    this.#isDone = pass.nowMs - round.startMs <= trailLimitMs(config) || this.#applied() === round.applied;
    this.#round = undefined;
    pass.runAt(pass.nowMs);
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
