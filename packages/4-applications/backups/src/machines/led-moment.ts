import { type ProposalPause, ReservedReplica, Semaphore } from '@flotilla/cluster/internal';
import { notReady } from '@flotilla/errors/internal';
import type { Timer } from '@flotilla/runtime';
import type { GroupPosition, RoutedGroup } from './machine-requests.js';
import type { MemberCalls } from './member-calls.js';
import { SpooledState, type SpoolParts } from './spooled-state.js';

/** No pause lasts longer, whatever the writer asks for (ms). */
export const PAUSE_MS_MAX = 4_000;
/** A member reads so many snapshots at once. */
const SPOOLS_AT_ONCE = 2;

interface LedGroup extends RoutedGroup {
  /** Ends the reservation. */
  readonly reservation: AbortController;
  replica?: ReservedReplica;
  /** The position during the pause. */
  paused?: GroupPosition;
  spool?: { readonly state: SpooledState; readonly filled: Promise<void> };
}

/** One moment, for the groups that this member leads. The writer calls the methods in their order. */
export class LedMoment {
  readonly #calls: MemberCalls;
  readonly #parts: SpoolParts;
  readonly #groups: Map<number, LedGroup>;
  readonly #pauses: ProposalPause[] = [];
  #pauseExpiry: Timer | undefined;

  constructor(calls: MemberCalls, parts: SpoolParts, groups: readonly RoutedGroup[]) {
    this.#calls = calls;
    this.#parts = parts;
    this.#groups = new Map(groups.map((each) => [each.group, { ...each, reservation: new AbortController() }]));
  }

  /** Rejects if a group has no quorum or is in the middle of a split. The other groups then need no pause. */
  async reserve(signal: AbortSignal): Promise<void> {
    await this.#catchUp(signal);
    await Promise.all(
      Array.from(this.#groups.values(), async (led) => {
        led.replica = await ReservedReplica.reserve(this.#calls.node, led.group, led.reservation.signal);
        positionOf(led);
      }),
    );
  }

  /** Pauses new commands. Resolves to the positions of the groups once all earlier commands are applied. */
  async pause(limitMs: number, signal: AbortSignal): Promise<GroupPosition[]> {
    const { runtime, services } = this.#calls;
    this.#resume();
    this.#pauseExpiry = runtime.setTimer(Math.min(limitMs, PAUSE_MS_MAX), () => this.#resume());
    for (const group of this.#groups.keys()) this.#pauses.push(services.pauseProposals(group));
    await Promise.all(this.#pauses.map((paused) => paused.drained(signal)));
    return Array.from(this.#groups.values(), (led) => (led.paused = positionOf(led)));
  }

  /**
   * Begins to spool the wanted states, and ends the pause. Rejects with NotReady if a group has committed anything
   * since `pause`. That check does not rely on the pause, which may have expired or been bypassed by a new leader.
   */
  async confirm(wanted: readonly number[], signal: AbortSignal): Promise<void> {
    try {
      await this.#catchUp(signal);
      for (const led of this.#groups.values()) {
        if (positionOf(led).index !== led.paused?.index)
          throw notReady(`group ${led.group} took a command before all groups had paused`);
      }
      this.#keepOnly(wanted);
      const slots = new Semaphore(SPOOLS_AT_ONCE);
      for (const led of this.#groups.values()) led.spool ??= this.#spool(led, slots);
    } finally {
      this.#resume();
    }
  }

  /** @throws {FlotillaError} NotReady */
  stateOf(group: number): SpooledState {
    const state = this.#groups.get(group)?.spool?.state;
    if (state === undefined) throw notReady(`this member no longer has the state of group ${group} for the backup`);
    return state;
  }

  /** Frees all other groups. It also ends the pause of an attempt that has failed. */
  keep(groups: readonly number[]): void {
    this.#resume();
    this.#keepOnly(groups);
  }

  #keepOnly(groups: readonly number[]): void {
    const kept = new Set(groups);
    for (const { group, reservation, spool } of this.#groups.values()) {
      if (kept.has(group)) continue;
      this.#groups.delete(group);
      reservation.abort(notReady('the moment of the backup has ended'));
      void spool?.filled.then(() => spool.state.close());
    }
  }

  #spool(led: LedGroup, slots: Semaphore): NonNullable<LedGroup['spool']> {
    const state = new SpooledState(this.#parts);
    const filled = replicaOf(led)
      .copy(positionOf(led).index, (pieces) => slots.run(() => state.fill(pieces)))
      .catch((error: unknown) => state.fail(error))
      .finally(() => led.reservation.abort());
    return { state, filled };
  }

  async #catchUp(signal: AbortSignal): Promise<void> {
    await Promise.all(Array.from(this.#groups.keys(), (group) => this.#calls.services.readWithQuorum(group, signal)));
  }

  #resume(): void {
    this.#pauseExpiry?.cancel();
    for (const paused of this.#pauses.splice(0)) paused.release();
  }
}

function replicaOf({ group, replica }: LedGroup): ReservedReplica {
  if (replica === undefined) throw notReady(`group ${group} is not reserved for the backup`);
  return replica;
}

/** @throws {FlotillaError} NotReady if the group has a child that the writer does not know, or still has its data */
function positionOf(led: LedGroup): GroupPosition {
  const position = replicaOf(led).position();
  if (position.splits !== led.splits) throw notReady(`group ${led.group} is being split`);
  // A restore forgets the splits, so nothing would ever delete that data.
  if (replicaOf(led).hasLeftovers) throw notReady(`group ${led.group} is deleting the data that a split has moved`);
  return { ...position, group: led.group };
}
