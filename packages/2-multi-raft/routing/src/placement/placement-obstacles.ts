import { METADATA_GROUP } from '../routing-table/routing-table.js';
import { nodesInState } from '../topology/topology.js';
import { hasQuorum, newcomers } from './group-progress.js';
import { FILL, shareOf, type Shortage, shortageText, useText } from './memory-ledger.js';
import { type PlacementInput, PlacementRule } from './placement-rule.js';
import type { ReplicaPlanInput } from './planned-move.js';
import type { ReplicaMove } from './replica-move.js';

/** The most groups that one sentence lists. */
const NAMED_MAX = 8;

/** Describes the problems that no move can fix, one sentence each. Call it when no move is planned or in flight. */
export function placementObstacles(input: ReplicaPlanInput): string[] {
  const { topology, targets, reachable, replicationFactor } = input;
  const rule = new PlacementRule(input);
  const groups = [...targets.keys()];
  const stopped = groups.filter((group) => !hasQuorum(input, group));
  const away = [...topology.nodes.keys()].flatMap((node) => {
    const held = reachable.has(node) ? [] : groups.filter((group) => rule.votersOf(group).includes(node));
    const advice = `start it, or run "flotilla members remove ${node}"`;
    return held.length === 0 ? [] : `node ${node} is unreachable and belongs to ${groupsText(held)}: ${advice}`;
  });
  const broken = [...(input.stopped ?? [])].flatMap(([group, nodes]) => {
    const held = rule.votersOf(group).filter((node) => nodes.has(node));
    return held.length === 0 || stopped.includes(group) ? [] : [{ group, held }];
  });
  const leaderless = groups.filter((group) => input.leaderless?.has(group) === true && !stopped.includes(group));
  const lacking = groups.flatMap((group) => repairShortage(input, rule, group) ?? []);
  const crowded = groups.flatMap((group) => spreadShortage(rule, group) ?? []);
  const full = rule.candidates.filter((node) => shareOf(rule.memory.atRest(node)) > FILL.critical);
  return [
    ...(stopped.length === 0 ? [] : [`no quorum in ${groupsText(stopped)}`]),
    ...(leaderless.length === 0 ? [] : [`no leader in ${groupsText(leaderless)}`]),
    ...brokenText(broken),
    ...shortagesText('a replica is missing in', lacking),
    ...shortagesText('replicas share a failure domain in', crowded),
    ...away,
    ...blockedRemovals(input).map(({ reason }) => reason),
    ...(rule.candidates.length > replicationFactor ? full : []).map(
      (node) => `node ${node} uses ${useText(rule.memory.atRest(node))}, and no other node can take its replicas`,
    ),
  ];
}

/** The removals that cannot end, with one sentence each. Call it when no move is planned or in flight. */
export function blockedRemovals(input: ReplicaPlanInput): { readonly node: number; readonly reason: string }[] {
  const rule = new PlacementRule(input);
  return nodesInState(input.topology, 'draining').flatMap(({ id: node }) => {
    const cause = removalObstacle(input, rule, node);
    if (cause === undefined) return [];
    return { node, reason: `the removal of node ${node} cannot end: ${cause}, or run "flotilla members keep ${node}"` };
  });
}

/** A member that does not get some groups, with a sentence that says how much space it lacks. */
interface MemberWithoutSpace {
  readonly node: number;
  readonly groups: readonly number[];
  readonly reason: string;
}

/**
 * The members that have no space for groups which lack a replica, and those that stay empty because no group fits.
 * A member that is getting a replica is judged when that has arrived, since a copy takes space twice.
 *
 * @param planned The moves that are about to begin
 */
export function membersWithoutSpace(input: ReplicaPlanInput, planned: readonly ReplicaMove[]): MemberWithoutSpace[] {
  const rule = new PlacementRule(input);
  for (const move of planned) rule.apply(move);
  const groups = [...input.targets.keys()].filter((group) => group !== METADATA_GROUP);
  const lacking = groups.flatMap((group) => repairShortage(input, rule, group) ?? []);
  const most = Math.max(...rule.candidates.map((node) => rule.groupsOf(node).size));
  return rule.candidates.flatMap((node) => {
    const held = [...rule.groupsOf(node)];
    if (held.some((group) => !rule.votes(group, node))) return [];
    const own = lacking.filter((shortage) => shortage.node === node);
    const [repair] = shortagesText('a replica is missing in', own);
    if (repair !== undefined) return { node, groups: own.map(({ group }) => group), reason: repair };
    // Balance moves a replica only to a node that holds at least two fewer.
    if (held.length > 0 || most < 2 || groups.some((group) => rule.fits(group, node, FILL.optional))) return [];
    const group = rule.largestFirst(groups).at(-1) as number;
    const smallest = shortageText({ node, group, ...rule.memory.withGroup(node, group) }, FILL.optional);
    return {
      node,
      groups: [],
      reason: `node ${node} stays empty, since not even the smallest group fits: ${smallest}`,
    };
  });
}

/** The groups that a node has the space to take, each by itself, if they lack a replica. */
export function fittingGroups(input: PlacementInput, node: number): number[] {
  const rule = new PlacementRule(input);
  return [...input.targets.keys()].filter((group) => rule.fits(group, node));
}

/** What holds a draining node, and the cure; undefined if the node will leave by itself. */
function removalObstacle(input: ReplicaPlanInput, rule: PlacementRule, node: number): string | undefined {
  const { table, targets, reachable, replacements, leaderless, barred } = input;
  const held = [...targets.values()].filter(({ group, voters }) => voters.includes(node) || rule.votes(group, node));
  const stopped = held.flatMap(({ group }) => (hasQuorum(input, group) ? [] : group));
  if (stopped.length > 0) return `there is no quorum in ${groupsText(stopped)}. Bring the voters back`;
  const awaited = held.flatMap((target) =>
    target.voters.includes(node) ? (replacements?.get(node) ?? []) : newcomers({ table }, target),
  );
  const away = awaited.find((id) => !reachable.has(id) && input.topology.nodes.get(id)?.state !== 'decommissioned');
  if (away !== undefined) return `node ${away} is to take its replicas, and is unreachable. Start that node`;
  // Group 0 waits for the data groups. An election, or the pause after a failed copy, ends by itself.
  const waiting = held
    .filter(({ group, voters }) => voters.includes(node) && (group !== METADATA_GROUP || held.length === 1))
    .flatMap(({ group }) => (leaderless?.has(group) === true || barred?.has(group) === true ? [] : group));
  if (waiting.length === 0) return undefined;
  const [shortage] = waiting.flatMap((group) => rule.shortage(group, node) ?? []);
  if (shortage !== undefined) return `${shortageText(shortage)}. Add a node or space`;
  return `no reachable node can take its place in ${groupsText(waiting)}. Start or add a node`;
}

function brokenText(broken: readonly { readonly group: number; readonly held: readonly number[] }[]): string[] {
  if (broken.length === 0) return [];
  const nodes = [...new Set(broken.flatMap(({ held }) => held))].join(', ');
  const groups = groupsText(broken.map(({ group }) => group));
  return [`node ${nodes} has a stopped or stuck replica of ${groups}: see its log for the cause`];
}

function repairShortage({ dead }: ReplicaPlanInput, rule: PlacementRule, group: number): Shortage | undefined {
  const voters = rule.votersOf(group);
  const lost = voters.find((voter) => dead.has(voter));
  return lost !== undefined || voters.length < rule.voterCount(group) ? rule.shortage(group, lost) : undefined;
}

function spreadShortage(rule: PlacementRule, group: number): Shortage | undefined {
  const move = rule.bestSpread(group, Infinity);
  return move === undefined ? undefined : rule.shortage(group, move.from);
}

function shortagesText(what: string, shortages: readonly Shortage[]): string[] {
  const [first] = shortages;
  if (first === undefined) return [];
  return [`${what} ${groupsText(shortages.map(({ group }) => group))}, since ${shortageText(first)}`];
}

function groupsText(groups: readonly number[]): string {
  const more = groups.length > NAMED_MAX ? ` and ${groups.length - NAMED_MAX} more` : '';
  return `group${groups.length === 1 ? '' : 's'} ${groups.slice(0, NAMED_MAX).join(', ')}${more}`;
}
