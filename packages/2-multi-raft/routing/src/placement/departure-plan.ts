import { type GroupPlacement, METADATA_GROUP, type RoutingTable } from '../routing-table/routing-table.js';
import { type NodeInfo, nodesInState } from '../topology/topology.js';
import { votersMax } from './join-placement.js';
import { checkQuorum, checkReplacement, presentNode, tooFewVoters, votersRequired } from './membership-plan.js';
import { FILL, noRoom, type Shortage } from './memory-ledger.js';
import { type PlacementInput, PlacementRule } from './placement-rule.js';
import type { GroupTarget } from './replica-move.js';

/** Input of `planDeparture`. */
export interface DeparturePlanInput extends PlacementInput {
  /** The node that leaves. */
  readonly remove: number;
  /** The node that takes its replicas, unless it holds the group already or another node spreads the group better. */
  readonly replacement?: number | undefined;
}

/**
 * New targets for all groups whose target includes `remove`.
 *
 * The checks use each group's current voters, not its target. So a node can be removed that was never promoted, or that
 * is unreachable while the others form a quorum, and two servers can shrink to one.
 *
 * @throws {FlotillaError} InvalidArgument if a node cannot take part; UnsafeMembershipChange if a group of three or
 * more voters would lose a live one that no node can replace, or if the node is the last one; QuotaExceeded if a
 * replica fits nowhere; QuorumLost if too few voters are reachable
 */
export function planDeparture(input: DeparturePlanInput): GroupTarget[] {
  const { topology, targets, remove, replacement } = input;
  if (replacement === undefined) presentNode(topology, remove);
  else checkReplacement(topology, remove, replacement);
  const rule = new PlacementRule(input);
  return rule
    .largestFirst([...targets.keys()])
    .flatMap((group) => {
      const target = targets.get(group);
      if (target?.voters.includes(remove) === true) return withoutVoter(input, rule, target);
      return target?.learners.includes(remove) === true ? withoutLearner(input, target) : [];
    })
    .toSorted((a, b) => a.group - b.group);
}

function withoutLearner({ remove, replacement }: DeparturePlanInput, target: GroupPlacement): GroupTarget {
  const { group, voters } = target;
  const coming = replacement === undefined || voters.includes(replacement) ? [] : [replacement];
  const learners = new Set([...target.learners.filter((id) => id !== remove), ...coming]);
  return { group, voters, learners: [...learners].toSorted((a, b) => a - b) };
}

function withoutVoter(input: DeparturePlanInput, rule: PlacementRule, target: GroupPlacement): GroupTarget {
  const { remove, replacement, table, reachable, replicationFactor } = input;
  const { group } = target;
  const present = table.groups.get(group)?.voters ?? [];
  checkQuorum(reachable, group, present, `to take node ${remove} out`);
  const to = substituteFor(input, rule, group);
  if (typeof to !== 'number') throw noRoom(refusalText(input, to), to);
  rule.apply({ group, from: remove, to });
  const voters = rule.votersOf(group);
  // Removing an unreachable voter does not reduce the failures that the group tolerates. A replacement promises more.
  const isSpare = !reachable.has(remove) || present.length <= 2;
  const mayShrink = !present.includes(remove) || (isSpare && !present.includes(replacement ?? 0));
  const required = mayShrink ? 1 : votersRequired(target, replicationFactor);
  if (voters.length < required) throw tooFewVoters(remove, group, voters.length, required);
  const left = present.filter((id) => id !== remove);
  const next = to === 0 || left.includes(to) ? left : [...left, to];
  checkQuorum(reachable, group, left.length === 0 ? voters : next, `once node ${remove} is out`);
  return { group, voters, learners: target.learners.filter((id) => id !== to) };
}

/** An operator who has named a replacement does not expect that another node lacks space. */
function refusalText({ remove, replacement }: DeparturePlanInput, { node, group }: Shortage): string {
  if (replacement === undefined) return `node ${remove} cannot be removed`;
  if (node === replacement) return `node ${remove} cannot be replaced`;
  return (
    `node ${remove} cannot be replaced by node ${replacement} alone, which already holds group ${group} or cannot ` +
    'take it now, so a further node must take that group'
  );
}

/**
 * The node that takes the place of the leaving one; 0: none. If the replica fits nowhere, the memory that is lacking.
 */
export function substituteFor(input: DeparturePlanInput, rule: PlacementRule, group: number): number | Shortage {
  const { topology, remove, replacement, reachable, replicationFactor } = input;
  const voters = rule.votersOf(group);
  const best = rule.bestNode(group, remove);
  if (replacement !== undefined && rule.mayEnter(group, replacement)) {
    if (best !== undefined && rule.spreadsBetter(group, remove, best, replacement)) return best;
    return rule.shortage(group, remove, [replacement]) ?? replacement;
  }
  const left = voters.length - 1;
  if (left >= votersMax(group, replicationFactor)) return 0;
  if (group === METADATA_GROUP && left >= Math.max(rule.votersMin(group), rule.voterCount(group, remove))) return 0;
  // The last resort is a node without an address, or one that runs and will be active in a moment.
  const servers = nodesInState(topology, 'active', 'joining').flatMap(({ id, voter }) =>
    voter && reachable.has(id) ? id : [],
  );
  const to = best ?? rule.bestNode(group, remove, FILL.required, servers);
  const shortage = to === undefined && rule.votes(group, remove) ? rule.shortage(group, remove, servers) : undefined;
  return shortage ?? to ?? 0;
}

/** Input of `planReturn`. */
export interface ReturnPlanInput {
  /** The current targets. */
  readonly targets: ReadonlyMap<number, GroupPlacement>;
  /** The current placement. */
  readonly table: RoutingTable;
  /** The node whose drain is cancelled. */
  readonly node: NodeInfo;
  readonly replicationFactor: number;
}

/**
 * New targets that cancel a drain. The node keeps its remaining replicas, and replacements that do not vote yet are
 * dropped.
 */
export function planReturn({ targets, table, node, replicationFactor }: ReturnPlanInput): GroupTarget[] {
  const { id, voter } = node;
  return [...targets.values()].flatMap(({ group, voters, learners }): GroupTarget[] => {
    const present = table.groups.get(group);
    if (!voter) {
      const isOut = present?.learners.includes(id) === true && !learners.includes(id);
      return isOut ? [{ group, voters, learners: ascending([...learners, id]) }] : [];
    }
    if (present?.voters.includes(id) !== true || voters.includes(id)) return [];
    const newcomer = voters.findLast((each) => !present.voters.includes(each));
    const kept = voters.filter((each) => each !== newcomer);
    if (kept.length >= votersMax(group, replicationFactor)) return [];
    return [{ group, voters: ascending([...kept, id]), learners }];
  });
}

function ascending(ids: readonly number[]): number[] {
  return ids.toSorted((a, b) => a - b);
}
