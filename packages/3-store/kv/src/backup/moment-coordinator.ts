import { type Peers, servicesOf } from '@flotilla/cluster/internal';
import { notReady } from '@flotilla/errors/internal';
import type { Moment } from '@flotilla/protocol/internal';
import { offspringOf, routedGroups, type RoutingTable } from '@flotilla/routing/internal';
import { quorumLost } from '../endpoint/refusals.js';
import type { MomentContext, MomentParticipant } from './moment-participant.js';
import {
  CHECK_GROUPS,
  CONFIRM_MOMENT,
  PAUSE_WRITES,
  KEEP_FILES,
  KEEP_MOMENT,
  type MomentPart,
  type RoutedGroup,
} from './moment-requests.js';
import { noMoments } from './no-moments.js';

/** A pause may last this long, in ms, plus a multiple of the time that the check took, which shows the distances. */
const PAUSE_MS = 250;
const PAUSE_CHECKS = 3;
/** The limit doubles with each attempt in a row whose pause was too short, up to this many times. */
const DOUBLINGS_MAX = 4;

type Leader = Pick<MomentParticipant, 'check' | 'pause' | 'confirm'>;

/**
 * Finds a state that all groups had at the same time. It collects their revisions, and when it has the last one, it
 * confirms that none has changed. Leaders pause writes in between, so that this succeeds under any load. It runs on
 * a server, so that no writer waits for the caller's link. docs/internals/backups.md has the argument.
 */
export class MomentCoordinator {
  readonly #context: MomentContext;
  readonly #participant: MomentParticipant;
  #doublings = 0;

  constructor(context: MomentContext, participant: MomentParticipant) {
    this.#context = context;
    this.#participant = participant;
  }

  /** Makes one attempt. Rejects with IncompatibleVersion on a custom node; after other errors, try again. */
  async find(signal: AbortSignal): Promise<Moment> {
    const { node, runtime } = this.#context;
    const routing = node.routing();
    const shares = this.#sharesOfLeaders(routing);
    const startedAt = runtime.now();
    await Promise.all(shares.map(({ leader, groups }) => leader.check(groups, signal)));
    const limitMs = Math.ceil(PAUSE_MS + PAUSE_CHECKS * (runtime.now() - startedAt)) * 2 ** this.#doublings;
    const id = Math.floor(runtime.random() * Number.MAX_SAFE_INTEGER);
    try {
      const paused = await Promise.all(
        shares.map(async ({ leader, groups }) => ({
          leader,
          groups: await leader.pause({ id, limitMs, groups }, signal),
        })),
      );
      const groups = paused.flatMap((share) => share.groups).sort((a, b) => a.group - b.group);
      await this.#keepFiles({ id, groups }, limitMs / 4);
      // This is the moment: each revision was committed before it, and each confirmation begins after it.
      const confirmed = await Promise.all(paused.map(({ leader, groups }) => leader.confirm({ id, groups }, signal)));
      if (confirmed.includes(false)) {
        this.#doublings = Math.min(this.#doublings + 1, DOUBLINGS_MAX);
        throw notReady('a group took a write before all groups had pinned a revision');
      }
      this.#doublings = 0;
      this.keep({ id, groups });
      const { vshards, keyspaces } = routing;
      return { id, groups, vshards, ...(keyspaces && { keyspaces }) };
    } catch (error) {
      this.keep({ id, groups: [] });
      throw error;
    }
  }

  /** Tells all servers which groups of a moment to keep, so that a backup survives the loss of some. */
  keep(part: MomentPart): void {
    const peers = this.#peers;
    this.#participant.keep(part);
    for (const peer of peers.connected()) {
      // A server that misses it gets the next one, or its pins expire.
      peers.call(peer, KEEP_MOMENT, part).catch(() => undefined);
    }
  }

  /**
   * A store has a history, but a file does not. So followers must hear of the moment before writes go on, or the backup
   * would depend on the leaders alone. One that does not answer in time is left out.
   */
  async #keepFiles(part: MomentPart, timeoutMs: number): Promise<void> {
    const [{ groups }, peers] = [this.#context, this.#peers];
    if (groups.calls?.keepFiles === undefined) return;
    this.#participant.keepEarly(part);
    const others = peers.connected().filter((peer) => peers.isAlive(peer));
    await Promise.allSettled(
      others.map((peer) => peers.call(peer, KEEP_FILES, part, { timeoutMs: Math.ceil(timeoutMs) })),
    );
  }

  get #peers(): Peers {
    const { node } = this.#context;
    const services = servicesOf(node);
    if (services === undefined) throw noMoments(node.nodeId);
    if (services.peers === undefined) throw notReady('this server is still starting');
    return services.peers;
  }

  #sharesOfLeaders(routing: RoutingTable): { readonly leader: Leader; readonly groups: readonly RoutedGroup[] }[] {
    const { node } = this.#context;
    const peers = this.#peers;
    const all = routedGroups(routing).map((group) => ({ group, splits: offspringOf(routing, group).length }));
    if (all.length === 0) throw notReady('this server does not know the groups yet');
    const byLeader = Map.groupBy(all, ({ group }) => {
      const leader = node.leaderHint(group)?.node;
      if (leader === undefined) throw quorumLost(node, group) ?? notReady(`no leader of group ${group} is known`);
      return leader;
    });
    return Array.from(byLeader, ([leader, groups]) => ({
      leader: leader === node.nodeId ? this.#participant : remoteLeader(peers, leader),
      groups,
    }));
  }
}

function remoteLeader(peers: Peers, node: number): Leader {
  return {
    check: (groups, signal) => peers.call(node, CHECK_GROUPS, groups, { signal }),
    pause: (request, signal) => peers.call(node, PAUSE_WRITES, request, { signal }),
    confirm: (part, signal) => peers.call(node, CONFIRM_MOMENT, part, { signal }),
  };
}
