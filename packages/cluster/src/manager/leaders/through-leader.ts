import { type ErrorCode, FlotillaError, isFlotillaError } from '@flotilla/errors';
import { METADATA_GROUP } from '@flotilla/routing';
import { notReady } from '../../host/refusals.js';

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

/** The ways in which something can be done on the leader of a group. */
export interface WaysToLeader<T> {
  readonly here: () => Promise<T>;
  /** On another node, if that leads; never further. */
  readonly there: (node: number) => Promise<T>;
  /**
   * Sends the request through another member, with at most one hop. This is for requests that cannot wait for a link to
   * the leader, such as a change of address. Undefined disables forwarding.
   */
  readonly forwarded?: ((node: number) => Promise<T>) | undefined;
}

/** Redirects that are followed: the first hint may be stale, the second is the word of a node that was asked. */
const HOPS_MAX = 2;

/** Members that are asked to forward one thing: where several cannot, the next is not likelier. */
const FORWARDERS_MAX = 3;

/** Errors that prove that the request had no effect, so another member can be tried. */
const NOT_PASSED_ON: ReadonlySet<ErrorCode> = new Set(['Unreachable', 'NotReady', 'NotLeader']);

/**
 * Runs a request on a group's leader: locally, directly, or through a member that can reach it. It neither waits for an
 * election nor loops.
 *
 * @throws NotReady if no leader is known; NotLeader after too many redirects; Unreachable; or the leader's error
 */
export async function throughLeader<T>(finder: LeaderFinder, group: number, ways: WaysToLeader<T>): Promise<T> {
  for (let hop = 1; ; hop++) {
    const leader = finder.leaderOf(group);
    if (leader === undefined) return throughForwarder(finder, group, ways, leaderUnknown(group));
    if (leader === finder.nodeId) return ways.here();
    try {
      return await ways.there(leader);
    } catch (error) {
      if (isFlotillaError(error, 'Unreachable')) return throughForwarder(finder, group, ways, error, leader);
      if (!isFlotillaError(error, 'NotLeader') || error.details.group !== group) throw error;
      const next = error.details.leader;
      finder.learnLeader(group, next);
      if (next === undefined || next === leader || hop === HOPS_MAX) throw error;
    }
  }
}

async function throughForwarder<T>(
  finder: LeaderFinder,
  group: number,
  { forwarded }: WaysToLeader<T>,
  why: FlotillaError,
  leader?: number,
): Promise<T> {
  if (forwarded === undefined) throw why;
  const forwarders = finder.forwarders(group).filter((node) => node !== leader);
  for (const node of forwarders.slice(0, FORWARDERS_MAX)) {
    try {
      return await forwarded(node);
    } catch (error) {
      if (!isFlotillaError(error) || !NOT_PASSED_ON.has(error.code)) throw error;
    }
  }
  throw why;
}

/** The leader is unknown. The caller should retry. */
export function leaderUnknown(group: number): FlotillaError {
  return notReady(`no leader of group ${group} is known`);
}

/** The redirect of a node that does not lead the group, or NotReady if the leader is unknown. */
export function redirect(finder: LeaderFinder, group: number = METADATA_GROUP): FlotillaError {
  const leader = finder.leaderOf(group);
  if (leader === undefined || leader === finder.nodeId) return leaderUnknown(group);
  return new FlotillaError('NotLeader', {
    message: `group ${group} is led by node ${leader}`,
    details: { group, leader },
  });
}
