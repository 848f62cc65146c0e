import { type ErrorCode, type FlotillaError, isFlotillaError, notReady } from '@flotilla/errors/internal';
import { METADATA_GROUP } from '@flotilla/routing';
import type { Runtime } from '@flotilla/runtime';
import { wrongLeader } from '../../host/errors.js';
import type { WaitOptions } from '../../host/group-set/hosted-groups.js';
import type { RequestKind } from '../../host/peers/peer-requests.js';
import type { Peers } from './peers.js';

/** Finds the leader of a group, and nodes that can forward a command to it. */
export interface LeaderFinder {
  readonly nodeId: number;
  /** The leader of a group, as far as it is known. */
  leaderOf(group: number): number | undefined;
  /** Records the leader named by a redirect. Undefined forgets the current one. */
  learnLeader(group: number, leader: number | undefined): void;
  /** Members linked with this node that may forward to the group's leader, the likeliest to be linked with it first. */
  forwarders(group: number): readonly number[];
}

/** Attempts at a leader: the first hint may be stale, and the second comes from a node that was just asked. */
const ATTEMPTS_MAX = 2;

/** Members that are asked to forward one request. If these cannot reach the leader, another is unlikely to. */
const FORWARDERS_MAX = 3;

/** Errors that prove that the request had no effect, so another member can be tried. */
const NOT_FORWARDED: ReadonlySet<ErrorCode> = new Set(['Unreachable', 'NotReady', 'NotLeader']);

/**
 * Runs a request on a group's leader, and follows one redirect. It does not wait for an election.
 *
 * @param askLeader Runs the request on the presumed leader, which may be this node
 * @param askForwarder Sends the request through another member if the leader is unknown or unreachable. This is for
 * requests that cannot wait for a link to the leader, such as a change of address
 * @throws NotReady if no leader is known; NotLeader after too many redirects; Unreachable; or the leader's error
 */
export async function throughLeader<T>(
  finder: LeaderFinder,
  group: number,
  askLeader: (leader: number) => Promise<T>,
  askForwarder?: (node: number) => Promise<T>,
): Promise<T> {
  const forward = async (failure: FlotillaError, leader?: number): Promise<T> => {
    if (askForwarder === undefined) throw failure;
    const forwarders = finder.forwarders(group).filter((node) => node !== leader);
    for (const node of forwarders.slice(0, FORWARDERS_MAX)) {
      try {
        return await askForwarder(node);
      } catch (error) {
        if (!isFlotillaError(error) || !NOT_FORWARDED.has(error.code)) throw error;
      }
    }
    throw failure;
  };
  for (let attempt = 1; ; attempt++) {
    const leader = finder.leaderOf(group);
    if (leader === undefined) return forward(leaderUnknown(group));
    if (leader === finder.nodeId) return askLeader(leader);
    try {
      return await askLeader(leader);
    } catch (error) {
      if (isFlotillaError(error, 'Unreachable')) return forward(error, leader);
      if (!isFlotillaError(error, 'NotLeader') || error.details.group !== group) throw error;
      const next = error.details.leader;
      finder.learnLeader(group, next);
      if (next === undefined || next === leader || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

/** Nodes that `throughVoters` asks: the presumed leader, any voter, and the leader that this one names. */
const HOPS_MAX = 3;
/** Refusals after which another voter may do better. */
const ASK_ANOTHER: ReadonlySet<ErrorCode> = new Set(['NotLeader', 'GroupNotFound', 'GroupStopped', 'Unreachable']);

/** What a node knows of a data group, of which it may have no replica. */
export interface KnownGroup {
  readonly group: number;
  readonly leader: number | undefined;
  readonly voters: readonly number[];
}

/**
 * As `throughLeader`, for a request that every voter answers or redirects. If the leader is unknown or down, it asks
 * any voter that is alive.
 *
 * @param ask Runs the request on a node, which may be this one
 * @throws NotReady if no voter can be reached, or the last refusal
 */
export async function throughVoters<T>(
  { peers, runtime }: { readonly peers: Peers; readonly runtime: Runtime },
  { group, leader: presumed, voters }: KnownGroup,
  ask: (node: number) => Promise<T>,
): Promise<T> {
  let leader = presumed;
  for (let hop = 1; ; hop++) {
    const alive = voters.filter((voter) => peers.isAlive(voter));
    const node =
      leader !== undefined && peers.isAlive(leader) ? leader : alive[Math.floor(runtime.random() * alive.length)];
    if (node === undefined) throw notReady(`no voter of group ${group} can be reached`);
    try {
      return await ask(node);
    } catch (error) {
      const mayAskAnother = isFlotillaError(error) && error.outcome === 'definite' && ASK_ANOTHER.has(error.code);
      if (!mayAskAnother || hop === HOPS_MAX) throw error;
      leader = isFlotillaError(error, 'NotLeader') ? error.details.leader : undefined;
    }
  }
}

/** A request that only the leader of group 0 answers. */
export interface LeaderRequest<Q, A> extends RequestKind<Q, A> {
  /** The number and name under which the same request goes to a member that forwards it to the leader. */
  readonly forward: Pick<RequestKind<Q, A>, 'id' | 'name'>;
}

/** Runs a `LeaderRequest`. */
export type LeaderCall<Q, A> = (question: Q, wait: WaitOptions) => Promise<A>;

/**
 * Serves a request on this node: as the leader of group 0 with `handler`, and as a forwarder for other members.
 *
 * @param handler Must reject with `redirect` if this node does not lead
 * @returns A call that runs the request on the leader, wherever that is. It rejects as `throughLeader` does
 */
export function serveOnLeader<Q, A>(
  { leaders, peers }: { readonly leaders: LeaderFinder; readonly peers: Peers },
  request: LeaderRequest<Q, A>,
  handler: LeaderCall<Q, A>,
): LeaderCall<Q, A> {
  const forwarded = { ...request, ...request.forward };
  const send = (question: Q, wait: WaitOptions, askForwarder?: (node: number) => Promise<A>): Promise<A> => {
    const askLeader = (leader: number): Promise<A> =>
      leader === leaders.nodeId ? handler(question, wait) : peers.call(leader, request, question, wait);
    return throughLeader(leaders, METADATA_GROUP, askLeader, askForwarder);
  };
  peers.handle(request, (question, _from, signal) => handler(question, { signal }));
  // A forwarder asks no other forwarder, so that a request cannot go in circles.
  peers.handle(forwarded, (question, _from, signal) => send(question, { signal }));
  return (question, wait) => send(question, wait, (node) => peers.call(node, forwarded, question, wait));
}

/** The leader is unknown. The caller should retry. */
export function leaderUnknown(group: number): FlotillaError {
  return notReady(`no leader of group ${group} is known`);
}

/** The redirect of a node that does not lead the group, or NotReady if the leader is unknown. */
export function redirect(finder: LeaderFinder, group: number = METADATA_GROUP): FlotillaError {
  const leader = finder.leaderOf(group);
  if (leader === undefined || leader === finder.nodeId) return leaderUnknown(group);
  return wrongLeader({ group, leader }, `group ${group} is led by node ${leader}`);
}
