import { METADATA_GROUP } from '@flotilla/routing';
import type { ControlContext } from '../control/control-context.js';
import { METADATA_PULL } from '../control/member-requests.js';
import type { Pass } from '../control/reconcile-loop.js';
import { isBeingFounded } from '../metadata/being-founded.js';
import { PATIENCE_ELECTIONS, type ThirdPlaces } from './third-places.js';

/** Options for a `ThirdVoterWait`. */
export interface ThirdVoterWaitOptions extends Pick<ControlContext, 'config' | 'peers' | 'view'> {
  /** Whether this node was a member before this start. */
  readonly isRestart: boolean;
  /** Whether this node has the cluster's metadata. */
  readonly isReady: () => boolean;
  /** Whether this node's disk is full or hangs. */
  readonly cannotWrite: () => boolean;
  readonly thirdPlaces: ThirdPlaces;
  /** Waits until a live node has applied what a group has committed. */
  readonly catchUp: (node: number, group: number) => Promise<void>;
}

/** Election timeouts that this node gives another voter to connect, unless a dial fails earlier. */
const CONNECT_ELECTIONS = 6;
/** Election timeouts in which a restarted node tries to learn what it has missed, unless all dials fail earlier. */
const PULL_ELECTIONS = 2;
/** Time between two looks at the dials (ms). A dial that fails does not wake the loop. */
const POLL_MS = 10;

/**
 * Finds out when this node votes in all groups that lacked it as their third voter at its start.
 *
 * A restarted node waits only while the other two voters run. A program that restarts its members in turn may start
 * them only after this wait. A group with one voter is also awaited only while its other two members run.
 */
export class ThirdVoterWait {
  readonly #options: ThirdVoterWaitOptions;
  readonly #listeners = new Set<() => void>();
  /** The groups that have lacked this node, until all their voters have applied its promotion. */
  readonly #awaited = new Set<number>();
  /** The groups that had one voter. */
  readonly #growing = new Set<number>();
  #startMs: number | undefined;
  #unwritableSinceMs: number | undefined;
  #hasPulled = false;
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
    const { config, peers, view, isReady, thirdPlaces, catchUp } = this.#options;
    if (this.#isDone || !isReady() || isBeingFounded(view.state)) return;
    const startMs = (this.#startMs ??= pass.nowMs);
    if (this.#awaited.size === 0 && this.#awaitsMetadata(pass, startMs)) return;
    thirdPlaces.check(pass);
    const { groups, growingGroups } = thirdPlaces;
    const lacking = [...groups, ...growingGroups];
    for (const group of growingGroups) this.#growing.add(group);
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
    if (this.#awaited.size > 0 && !this.#missesPartner(pass, startMs) && !this.#staysUnwritable(pass)) return;
    this.#isDone = true;
    for (const listener of this.#listeners) listener();
  }

  /** The saved metadata of a restarted node does not show the places that it has lost to a stand-in since. */
  #awaitsMetadata(pass: Pass, startMs: number): boolean {
    const { config, peers, view, isRestart } = this.#options;
    if (!isRestart || this.#hasPulled || view.state.topology.nodes.get(peers.nodeId)?.voter !== true) return false;
    const others = this.#votersOf(METADATA_GROUP).filter((voter) => voter !== peers.nodeId);
    // With fewer, group 0 had no quorum while this node was away.
    if (others.length < 2 || others.every((voter) => peers.hasLinkFailed(voter))) return false;
    if (pass.isDue(startMs + PULL_ELECTIONS * config.electionTimeoutMs)) return false;
    const source = others.find((voter) => peers.isAlive(voter));
    if (source === undefined) pass.runAt(pass.nowMs + POLL_MS);
    else {
      pass.attempt('pull', config.heartbeatMs, async () => {
        view.offer(await peers.call(source, METADATA_PULL, undefined));
        this.#hasPulled = true;
      });
    }
    return true;
  }

  /** A node that cannot write gets no vote until an operator helps. */
  #staysUnwritable(pass: Pass): boolean {
    const { config, cannotWrite } = this.#options;
    // A disk that fills does not wake the loop.
    pass.runAt(pass.nowMs + config.electionTimeoutMs);
    this.#unwritableSinceMs = cannotWrite() ? (this.#unwritableSinceMs ?? pass.nowMs) : undefined;
    return pass.nowMs >= (this.#unwritableSinceMs ?? Infinity) + PATIENCE_ELECTIONS * config.electionTimeoutMs;
  }

  #missesPartner(pass: Pass, startMs: number): boolean {
    const { config, peers, isRestart, thirdPlaces } = this.#options;
    const isLate = pass.nowMs >= startMs + CONNECT_ELECTIONS * config.electionTimeoutMs;
    const groups = [...this.#awaited].filter((group) => isRestart || this.#growing.has(group));
    const partners = new Set(groups.flatMap((group) => thirdPlaces.partnersIn(group)));
    const silent = [...partners].filter((partner) => !peers.isAlive(partner));
    // A dial that fails does not wake the loop.
    if (silent.length > 0) pass.runAt(pass.nowMs + config.heartbeatMs);
    return silent.some((partner) => isLate || peers.hasLinkFailed(partner));
  }

  #votersOf(group: number): readonly number[] {
    return this.#options.view.state.routing.groups.get(group)?.voters ?? [];
  }
}
