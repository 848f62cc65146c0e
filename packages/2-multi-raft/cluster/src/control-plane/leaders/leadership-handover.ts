import { METADATA_GROUP } from '@flotilla/routing';
import { delay } from '@flotilla/runtime';
import type { ControlContext } from '../control/control-context.js';
import type { SteadyPresence } from '../progress/steady-presence.js';
import type { TrailingVoters } from '../progress/trailing-voters.js';
import type { LeaderPreference } from './leader-preference.js';

/** Outcome of a handover: group ids, ascending. */
export interface Handover {
  readonly handedOver: readonly number[];
  /** Groups that this node still leads: no other voter could take them, or time ran out. */
  readonly kept: readonly number[];
}

interface HandoverOptions extends Pick<ControlContext, 'runtime' | 'config' | 'groups' | 'peers' | 'view'> {
  readonly presence: Pick<SteadyPresence, 'unsteady'>;
  readonly trailing: TrailingVoters;
  /** Undefined: any voter may lead. */
  readonly preference: LeaderPreference | undefined;
}

/** Transfers in flight at a time: enough to hide the round trips, few enough not to starve the groups' own traffic. */
const TRANSFERS_MAX = 16;

/**
 * Moves every leadership off this node before it stops, so that no group has to wait for an election timeout (thesis,
 * section 3.10). Each other voter is asked at most once for a group. So the handover ends, also when several nodes stop
 * together and hand groups to each other.
 */
export class LeadershipHandover {
  readonly #options: HandoverOptions;
  readonly #asked = new Map<number, Set<number>>();
  /** The number of groups handed to each node, to spread them. */
  readonly #given = new Map<number, number>();

  constructor(options: HandoverOptions) {
    this.#options = options;
  }

  /** Never rejects, and takes no longer than `timeoutMs`. */
  async run(timeoutMs: number): Promise<Handover> {
    const before = this.#led();
    const end = new AbortController();
    const work = this.#moveAll(timeoutMs, end.signal);
    // A delay rejects only when `end` aborts, which just stops its timer.
    await Promise.race([work, delay(this.#options.runtime, timeoutMs, end.signal).catch(() => undefined)]);
    end.abort();
    await work;
    const kept = this.#led();
    return { handedOver: before.filter((group) => !kept.includes(group)), kept };
  }

  #led(): readonly number[] {
    return this.#options.groups.led().map(({ group }) => group);
  }

  async #moveAll(timeoutMs: number, signal: AbortSignal): Promise<void> {
    const { runtime, config, peers, preference } = this.#options;
    if (preference !== undefined) {
      // Only the leader of group 0 keeps track of labels. A node that is slow to tell them must not use up the time.
      const voters = new Set(this.#options.groups.led().flatMap(({ members }) => members));
      const asked = preference.refresh(
        [...voters].filter((node) => peers.isAlive(node)),
        runtime.now(),
      );
      const waitMs = Math.min(config.electionTimeoutMs, timeoutMs / 2);
      // An abort rejects the delay, and also ends the loop below.
      await Promise.race([asked, delay(runtime, waitMs, signal).catch(() => undefined)]);
    }
    while (!signal.aborted) {
      const movable = this.#led().filter((group) => this.#successor(group) !== undefined);
      if (movable.length === 0) return;
      // Group 0 goes last: its leader is the one that clients and members ask about all the others.
      const data = movable.filter((group) => group !== METADATA_GROUP);
      await this.#moveEach(data.length > 0 ? data : movable, signal);
    }
  }

  async #moveEach(groups: readonly number[], signal: AbortSignal): Promise<void> {
    const queue = groups.values();
    const worker = async (): Promise<void> => {
      for (const group of queue) {
        if (signal.aborted) return;
        await this.#move(group, signal);
      }
    };
    await Promise.all(Array.from({ length: TRANSFERS_MAX }, worker));
  }

  async #move(group: number, signal: AbortSignal): Promise<void> {
    const to = this.#successor(group);
    if (to === undefined) return;
    this.#asked.set(group, (this.#asked.get(group) ?? new Set()).add(to));
    this.#given.set(to, (this.#given.get(to) ?? 0) + 1);
    const ended = new AbortController();
    try {
      const transfer = this.#options.groups.transferLeadership(group, to, { signal });
      await Promise.race([transfer, this.#untilGone(to, ended.signal)]);
    } catch {
      // Another voter is asked in the next round.
    } finally {
      ended.abort();
    }
  }

  /** A successor may be stopping too. Its transfer would then fail only after two election timeouts. */
  async #untilGone(node: number, signal: AbortSignal): Promise<void> {
    const { runtime, config, peers } = this.#options;
    while (peers.isAlive(node)) await delay(runtime, config.heartbeatMs, signal);
  }

  /**
   * The voter to ask next: one that keeps up with the log, then one that is steady and not cordoned, then the
   * most preferred, then the one with the fewest groups given to it. Undefined if there is none, or no quorum.
   */
  #successor(group: number): number | undefined {
    const { groups, peers, view, trailing, preference, presence } = this.#options;
    const voters = groups.status(group).members;
    const alive = voters.filter((node) => node !== peers.nodeId && peers.isAlive(node));
    // This node still votes. Without a quorum no election can succeed, and waiting would only delay the stop.
    if (2 * (alive.length + 1) <= voters.length) return undefined;
    const unasked = alive.filter((node) => this.#asked.get(group)?.has(node) !== true);
    const progress = groups.progress(group);
    const behind = new Set(trailing.of(group)?.map(({ node }) => node));
    const current = unasked.filter((node) => progress?.get(node)?.state === 'replicate' && !behind.has(node));
    const ready = current.length > 0 ? current : unasked;
    const unsteady = presence.unsteady();
    const allowed = ready.filter((node) => !view.state.cordons.has(node) && !unsteady.has(node));
    const able = allowed.length > 0 ? allowed : ready;
    const given = (node: number): number => this.#given.get(node) ?? 0;
    return (preference?.best(able) ?? able).toSorted((a, b) => given(a) - given(b))[0];
  }
}
