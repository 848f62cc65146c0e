import type { RequestKind } from '@flotilla/cluster/internal';
import { notReady, reasonOf, toFlotillaError } from '@flotilla/errors/internal';
import { offspringOf, routedGroups } from '@flotilla/routing/internal';
import { backoffMs, delay, type Timer } from '@flotilla/runtime/internal';
import { PAUSE_MS_MAX } from './led-moment.js';
import { CONFIRM, type GroupPosition, KEEP, PAUSE, RESERVE, type RoutedGroup } from './machine-requests.js';
import type { MemberCalls } from './member-calls.js';
import { MOMENT_TTL_MS } from './moment-service.js';

/** A leader may take so long to end the snapshots and checkpoints that are under way (ms). */
const RESERVE_MS = 20_000;
/** The limit of the pause doubles with each attempt, since an engine may be slow to apply its backlog (ms). */
const PAUSE_LIMITS = { firstMs: 1_000, maxMs: PAUSE_MS_MAX };
/** Commands catch up between two attempts (ms). */
const RETRIES = { firstMs: 100, maxMs: 4_000 };
const RENEW_MS = MOMENT_TTL_MS / 6;

export interface MomentSearch {
  /** Whether the writer lacks the state of a group at this position. */
  readonly wants: (position: GroupPosition) => boolean;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/**
 * A state that all groups had at the same time, and that their leaders keep. docs/internals/backups.md has the
 * argument.
 */
export class MachineMoment implements Disposable {
  readonly id: number;
  readonly vshards: readonly number[];
  /** Ascending by group. */
  positions: readonly GroupPosition[] = [];
  readonly #calls: MemberCalls;
  readonly #shares: ReadonlyMap<number, readonly RoutedGroup[]>;
  /** The leader of each group whose state is still needed. */
  readonly #needed = new Map<number, number>();
  #renewal: Timer | undefined;

  private constructor(calls: MemberCalls) {
    const routing = calls.node.routing();
    const groups = routedGroups(routing).map((group) => ({ group, splits: offspringOf(routing, group).length }));
    if (groups.length === 0) throw notReady('this member does not know the groups yet');
    this.#calls = calls;
    this.#shares = Map.groupBy(groups, ({ group }) => calls.leaderOf(group));
    this.id = Math.floor(calls.runtime.random() * Number.MAX_SAFE_INTEGER);
    this.vshards = routing.vshards;
  }

  /** Waits for elections and splits to end. Rejects with NotReady after the timeout. */
  static async find(calls: MemberCalls, search: MomentSearch): Promise<MachineMoment> {
    const [{ runtime }, { signal }] = [calls, search];
    const endsAt = runtime.now() + search.timeoutMs;
    for (let attempt = 1; ; attempt++) {
      let moment: MachineMoment | undefined;
      try {
        moment = new MachineMoment(calls);
        await moment.#take(backoffMs(PAUSE_LIMITS, attempt), search);
        return moment;
      } catch (error) {
        moment?.[Symbol.dispose]();
        signal.throwIfAborted();
        if (runtime.now() >= endsAt)
          throw notReady(`the members found no moment common to all groups: ${reasonOf(toFlotillaError(error))}`);
      }
      await delay(runtime, backoffMs(RETRIES, attempt), signal);
    }
  }

  async #take(limitMs: number, { wants, signal }: MomentSearch): Promise<void> {
    const [calls, { id }, shares] = [this.#calls, this, [...this.#shares]];
    await Promise.all(shares.map(([leader, groups]) => calls.ask(leader, RESERVE, { id, groups }, signal, RESERVE_MS)));
    const paused = await Promise.all(
      shares.map(async ([leader]) => {
        const positions = await calls.ask(leader, PAUSE, { id, limitMs }, signal);
        for (const { group } of positions.filter(wants)) this.#needed.set(group, leader);
        return positions;
      }),
    );
    // This is the moment: each position was committed before it, and each confirmation begins after it.
    await Promise.all(shares.map(([leader]) => calls.ask(leader, CONFIRM, { id, groups: this.#at(leader) }, signal)));
    this.positions = paused.flat().sort((a, b) => a.group - b.group);
    this.#keepRenewing();
  }

  /** Whether a leader keeps the state of this group. */
  has(group: number): boolean {
    return this.#needed.has(group);
  }

  /** Asks the member that keeps the state of a group. */
  ask<Q extends { readonly group: number }, A>(kind: RequestKind<Q, A>, question: Q, signal: AbortSignal): Promise<A> {
    return this.#calls.ask(this.#needed.get(question.group) ?? 0, kind, question, signal, MOMENT_TTL_MS);
  }

  /** The next renewal frees the group's spool file. */
  finish(group: number): void {
    this.#needed.delete(group);
  }

  #at(leader: number): number[] {
    return [...this.#needed].flatMap(([group, at]) => (at === leader ? group : []));
  }

  #keepRenewing(): void {
    this.#renewal = this.#calls.runtime.setTimer(RENEW_MS, () => {
      this.#tellLeaders();
      this.#keepRenewing();
    });
  }

  #tellLeaders(): void {
    for (const leader of this.#shares.keys()) {
      // A leader that misses it gets the next one, or its moment expires.
      this.#calls.ask(leader, KEEP, { id: this.id, groups: this.#at(leader) }).catch(() => undefined);
    }
  }

  [Symbol.dispose](): void {
    this.#renewal?.cancel();
    this.#needed.clear();
    this.#tellLeaders();
  }
}
