import { type MemberServices, type ProposalPause, servicesOf } from '@flotilla/cluster/internal';
import { notReady, overloaded } from '@flotilla/errors/internal';
import type { GroupAtMoment } from '@flotilla/protocol/internal';
import type { Timer } from '@flotilla/runtime';
import { type EndpointContext } from '../endpoint/endpoint-context.js';
import { groupNotFound } from '../endpoint/refusals.js';
import type { MomentPins } from './moment-pins.js';
import {
  CHECK_GROUPS,
  CONFIRM_MOMENT,
  PAUSE_WRITES,
  type PauseRequest,
  KEEP_FILES,
  KEEP_MOMENT,
  type MomentPart,
  type RoutedGroup,
} from './moment-requests.js';
import { noMoments } from './no-moments.js';

/** No pause lasts longer, whatever its coordinator asks for, in ms. */
const PAUSE_MS_MAX = 4_000;

export type MomentContext = Pick<EndpointContext, 'node' | 'groups' | 'runtime'>;

interface Pause {
  readonly id: number;
  readonly groups: ProposalPause[];
  readonly expiry: Timer;
}

/** Does this node's part in finding the moment of a backup. `MomentCoordinator` calls its methods in their order. */
export class MomentParticipant {
  readonly #context: MomentContext;
  readonly #pins: MomentPins;
  /** There is one pause at a time. Pauses that overlap could keep writers waiting for ever. */
  #pause: Pause | undefined;

  constructor(context: MomentContext, pins: MomentPins) {
    this.#context = context;
    this.#pins = pins;
    const services = servicesOf(context.node);
    // No other member can ask a custom `EndpointNode`.
    if (services === undefined) return;
    services.serveRequests(CHECK_GROUPS, (groups, _from, signal) => this.check(groups, signal));
    services.serveRequests(PAUSE_WRITES, (request, _from, signal) => this.pause(request, signal));
    services.serveRequests(CONFIRM_MOMENT, (part, _from, signal) => this.confirm(part, signal));
    services.serveRequests(KEEP_FILES, async (part): Promise<undefined> => {
      this.keepEarly(part);
      return undefined;
    });
    services.serveRequests(KEEP_MOMENT, async (part): Promise<undefined> => {
      this.keep(part);
    });
  }

  /** Rejects if a group has no quorum or is in the middle of a split. Writers of the others then need not wait. */
  async check(groups: readonly RoutedGroup[], signal: AbortSignal): Promise<undefined> {
    await this.#catchUp(groups, signal);
    for (const group of groups) this.#stateOf(group);
  }

  get #services(): MemberServices {
    const { node } = this.#context;
    const services = servicesOf(node);
    if (services === undefined) throw noMoments(node.nodeId);
    return services;
  }

  /** Pauses new writes to groups that this node leads. Resolves to their states once earlier writes are applied. */
  async pause({ id, limitMs, groups }: PauseRequest, signal: AbortSignal): Promise<readonly GroupAtMoment[]> {
    const { runtime } = this.#context;
    if (this.#pause !== undefined) throw overloaded('backups that begin at the same time', 1);
    const expiry = runtime.setTimer(Math.min(limitMs, PAUSE_MS_MAX), () => this.#release(id));
    const pause: Pause = (this.#pause = { id, groups: [], expiry });
    try {
      for (const { group } of groups) pause.groups.push(this.#services.pauseProposals(group));
      await Promise.all(pause.groups.map((paused) => paused.drained(signal)));
      return groups.map((group) => this.#stateOf(group));
    } catch (error) {
      this.#release(id);
      throw error;
    }
  }

  /**
   * Ends the pause. Resolves to whether the groups have committed no write beyond these revisions, and pins them if so.
   * The answer does not rely on the pause, which may have expired or been bypassed by a new leader.
   */
  async confirm(part: MomentPart, signal: AbortSignal): Promise<boolean> {
    try {
      await this.#catchUp(part.groups, signal);
      const isUnchanged = part.groups.every((group) => this.#stateOf(group).revision === group.revision);
      if (isUnchanged) this.#pins.add(part);
      return isUnchanged;
    } finally {
      this.#release(part.id);
    }
  }

  /** Pins the state during the pause. */
  keepEarly(part: MomentPart): void {
    this.#pins.keep(part);
  }

  /** See `MomentPins.keep`. It also ends the pause of an attempt that has failed. */
  keep(part: MomentPart): void {
    this.#release(part.id);
    this.#pins.keep(part);
  }

  async #catchUp(groups: readonly RoutedGroup[], signal: AbortSignal): Promise<void> {
    await Promise.all(groups.map(({ group }) => this.#services.readWithQuorum(group, signal)));
  }

  /** @throws {FlotillaError} GroupNotFound; NotReady if the group has a child that the coordinator does not know */
  #stateOf({ group, splits }: RoutedGroup): GroupAtMoment {
    const store = this.#context.groups.machine(group)?.store;
    if (store === undefined) throw groupNotFound(group);
    if (store.splits.splits.length !== splits) throw notReady(`group ${group} is being split`);
    return { group, revision: store.revision, splits };
  }

  #release(id: number | undefined): void {
    const pause = this.#pause;
    if (pause === undefined || pause.id !== id) return;
    this.#pause = undefined;
    pause.expiry.cancel();
    for (const paused of pause.groups) paused.release();
  }

  stop(): void {
    this.#release(this.#pause?.id);
    this.#pins.stop();
  }
}
