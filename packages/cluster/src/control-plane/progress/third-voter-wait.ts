import type { ControlContext } from '../control/control-context.js';
import type { Pass } from '../control/reconcile-loop.js';
import { isBeingFounded } from '../metadata/being-founded.js';
import type { ThirdPlaces } from './third-places.js';

/** Options for a `ThirdVoterWait`. */
export interface ThirdVoterWaitOptions extends Pick<ControlContext, 'config' | 'peers' | 'view'> {
  /** Whether this node was a member before this start. */
  readonly isRestart: boolean;
  /** Whether this node has the cluster's metadata. */
  readonly isReady: () => boolean;
  readonly thirdPlaces: ThirdPlaces;
  /** Waits until a live node has applied what a group has committed. */
  readonly catchUp: (node: number, group: number) => Promise<void>;
}

/** Election timeouts that a restarted node gives another voter to connect, unless a dial fails earlier. */
const CONNECT_ELECTIONS = 6;

/**
 * Finds out when this node votes in all groups that lacked it as their third voter at its start.
 *
 * A restarted node waits only while the other two voters run. A program that restarts its members in turn may start
 * them only after this wait.
 */
export class ThirdVoterWait {
  readonly #options: ThirdVoterWaitOptions;
  readonly #listeners = new Set<() => void>();
  /** The groups that have lacked this node, until all their voters have applied its promotion. */
  readonly #awaited = new Set<number>();
  #startMs: number | undefined;
  #isDone = false;

  constructor(options: ThirdVoterWaitOptions) {
    this.#options = options;
  }

  /** The result is final. */
  get isDone(): boolean {
    return this.#isDone;
  }

  /** Calls the listener when the wait is over, unless the returned function was called. */
  watch(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  reconcile(pass: Pass): void {
    const { config, peers, view, isReady, isRestart, thirdPlaces, catchUp } = this.#options;
    if (this.#isDone || !isReady() || isBeingFounded(view.state)) return;
    thirdPlaces.check(pass);
    const lacking = thirdPlaces.groups;
    for (const group of lacking) this.#awaited.add(group);
    for (const group of this.#awaited) {
      if (lacking.includes(group)) continue;
      const voters = this.#votersOf(group);
      if (!voters.includes(peers.nodeId)) this.#awaited.delete(group);
      else {
        // A configuration counts once it is applied. Until then, two voters could not elect a leader among them.
        pass.attempt(`catch up ${group}`, config.heartbeatMs, async () => {
          await Promise.all(voters.map((voter) => catchUp(voter, group)));
          this.#awaited.delete(group);
        });
      }
    }
    if (this.#awaited.size > 0 && !(isRestart && this.#missesVoter(pass))) return;
    this.#isDone = true;
    for (const listener of this.#listeners) listener();
  }

  #missesVoter(pass: Pass): boolean {
    const { config, peers } = this.#options;
    const isLate = pass.nowMs >= (this.#startMs ??= pass.nowMs) + CONNECT_ELECTIONS * config.electionTimeoutMs;
    const silent = [...new Set([...this.#awaited].flatMap((group) => this.#votersOf(group)))].filter(
      (voter) => !peers.isAlive(voter),
    );
    // A dial that fails does not wake the loop.
    if (silent.length > 0) pass.runAt(pass.nowMs + config.heartbeatMs);
    return silent.some((voter) => isLate || peers.hasLinkFailed(voter));
  }

  #votersOf(group: number): readonly number[] {
    return this.#options.view.state.routing.groups.get(group)?.voters ?? [];
  }
}
