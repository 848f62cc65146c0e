import type { Command, Consistency, RangeAnswer, RangeOperation } from '@flotilla/protocol';
import { type GroupOutcome, type GroupRead, momentOf } from '@flotilla/protocol/internal';
import { isFlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import type { ClientContext, ClusterView } from '../cluster-view/cluster-view.js';
import type { NodeLink } from '../connection/node-link.js';
import { failureKind } from '../request/retry-rules.js';
import { groupAnswer } from './answers.js';
import type { Caller } from './call.js';
import { type Destination, groupWide } from './destination.js';
import type { CallOptions } from './requests.js';
import { acrossSplits, positionOf } from './spread.js';

/** A revision for each group. */
export type Revisions = ReadonlyMap<number, number>;

/** A range that is read from several groups. */
export interface GroupsQuery {
  /** Names the call in messages. */
  readonly name: string;
  readonly consistency: Consistency;
  readonly options: CallOptions;
  /** The command for a request to so many groups. */
  commandFor(groups: number): Command & { readonly operation: RangeOperation };
  /** The revisions to read. A group without one is read as it is now. */
  readonly revisions?: Revisions;
  /** For a scan that goes on when a revision is gone: the groups in which that has happened. The read adds to them. */
  readonly compacted?: Set<number> | undefined;
  /** The cluster in which that scan began. */
  readonly clusterId?: string | undefined;
}

/** The answer of one server, for one group or several. */
export interface GroupsPage {
  readonly page: RangeAnswer;
  readonly node: number;
  /** The groups that are in the page, with the revisions at which they were read. */
  readonly groups: readonly { readonly to: Destination; readonly group: number; readonly revision: number }[];
  /** It is of one group, which a merged read had left out. */
  readonly isStray?: boolean;
}

/** The answer to one merged read. */
export interface MergedPage {
  readonly page: RangeAnswer;
  readonly node: number;
  readonly outcomes: ReadonlyMap<number, GroupOutcome>;
}

/** Groups that are asked alone after the first round of merged reads. */
const STRAYS_AT_FIRST = 8;

/**
 * Reads a range from each of the destinations exactly once, with one request for each server where that is possible.
 *
 * A merged read is not retried. Some of the groups that it has left out are asked alone, which waits for elections,
 * follows splits, and fails with the cause. Then the others are merged again.
 */
export async function readGroups(
  { view, caller, settings }: ClientContext & { readonly caller: Caller },
  destinations: readonly Destination[],
  query: GroupsQuery,
): Promise<GroupsPage[]> {
  const timed = caller.within(query.options.timeoutMs ?? settings.requestTimeoutMs);
  // After a split, the timeout starts again.
  const alone = (each: readonly Destination[]): Promise<GroupsPage[]> =>
    acrossSplits(view, each, (to) => readAlone(view, each.includes(to) ? timed : caller, to, query));
  if (destinations.length === 1) return alone(destinations);
  const pages: GroupsPage[] = [];
  for (let left = destinations, strays = STRAYS_AT_FIRST; left.length > 0; strays *= 2) {
    const reads = left.map((to) => ({ ...to, splits: to.splits ?? 0, ...stateOf(view, to, query) }));
    const done = new Set<number>();
    for (const { page, node, outcomes } of await readMerged(view, timed, reads, query)) {
      const groups = left.flatMap((to) => {
        const { state, value } = outcomes.get(to.group) ?? { state: 'refused', value: 0 };
        if (state === 'refused') return [];
        done.add(to.group);
        return [{ to, group: to.group, revision: stateOf(view, to, query).revision || value }];
      });
      pages.push({ page, node, groups });
    }
    left = left.filter(({ group }) => !done.has(group));
    pages.push(...(await alone(left.slice(0, strays))).map((page) => ({ ...page, isStray: true })));
    left = left.slice(strays);
  }
  return pages;
}

function stateOf(
  view: ClusterView,
  { group, splits }: Destination,
  { revisions, compacted }: GroupsQuery,
): Pick<GroupRead, 'revision' | 'isCompacted'> {
  const revision = (revisions && positionOf(view, revisions, splits === undefined ? 0 : group)) ?? 0;
  return { revision, isCompacted: revision > 0 && compacted?.has(group) === true };
}

async function readAlone(view: ClusterView, caller: Caller, to: Destination, query: GroupsQuery): Promise<GroupsPage> {
  const { name, consistency, options, compacted, clusterId } = query;
  const state = stateOf(view, to, query);
  const whole = query.commandFor(1);
  const command = { ...whole, operation: { ...whole.operation, ...momentOf(state) } };
  try {
    const { answer, revision, group, node } = await caller.send(
      { mode: consistency, name, command, to, options },
      groupAnswer,
    );
    return { page: answer, node, groups: [{ to, group, revision: state.revision || revision }] };
  } catch (error) {
    // A cluster that has replaced the first one has other data.
    if (!isFlotillaError(error, 'Compacted') || view.clusterId !== clusterId || compacted?.has(to.group) !== false)
      throw error;
    compacted.add(to.group);
    return readAlone(view, caller, to, query);
  }
}

/**
 * Sends one merged read to each server that is connected and has some of the groups. The answers lack the servers that
 * fail for a passing reason.
 */
export function readMerged(
  view: ClusterView,
  caller: Caller,
  reads: readonly (GroupRead & Pick<Destination, 'near'>)[],
  { name, consistency, options, commandFor }: GroupsQuery,
): Promise<MergedPage[]> {
  const relay = view.relayLink();
  const linkOf = ({ group, near = 0 }: (typeof reads)[number]): NodeLink | undefined => {
    const toLeader = consistency === 'linearizable';
    const link = (toLeader ? view.leaderLink(group) : near && view.linkOf(near)) || view.replicaLink(group, !toLeader);
    link?.preconnect();
    return link?.isOpen === true ? link : undefined;
  };
  const byLink = Map.groupBy(reads, linkOf);
  const unreached = relay && byLink.get(undefined);
  if (unreached !== undefined) byLink.set(relay, [...(byLink.get(relay) ?? []), ...unreached]);
  const asked = Array.from(byLink, async ([link, groups]): Promise<MergedPage[]> => {
    if (link?.isOpen !== true) return [];
    const mayRelay = link === relay && unreached !== undefined;
    const to = { ...groupWide((groups[0] as GroupRead).group), merged: { link, groups, mayRelay } };
    try {
      const { answer: page, node } = await caller.send(
        { mode: consistency, name, command: commandFor(groups.length), to, options },
        groupAnswer,
      );
      const outcomes = new Map(page.outcomes?.map((outcome, at) => [groups[at]?.group ?? 0, outcome]));
      for (const [group, { state, value }] of outcomes) {
        if (state === 'refused' && value !== 0) view.setLeader(group, { node: value, address: undefined });
        else if (state === 'refused') view.forgetLeader(group, node);
      }
      return [{ page, node, outcomes }];
    } catch (error) {
      const failure = toFlotillaError(error);
      // The limits of the client and of its token would refuse the groups one by one too.
      if (['refused', 'busy'].includes(failureKind(failure)) || options.signal?.aborted === true) throw error;
      for (const { group } of groups) view.forgetLeader(group, link.nodeId);
      return [];
    }
  });
  return Promise.all(asked).then((pages) => pages.flat());
}
