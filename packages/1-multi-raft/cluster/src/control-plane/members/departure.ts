import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { type GroupTarget, METADATA_GROUP, planDeparture } from '@flotilla/routing/internal';
import { FeatureLevel } from '@flotilla/wire/internal';
import type { WaitOptions } from '../../host/group-set/hosted-groups.js';
import type { MemberCommand, MemberDecision } from '../control/member-requests.js';
import { quorumLost, unsafeChange } from '../metadata/cluster-errors.js';
import { isStalePlan } from '../metadata/metadata-changes.js';
import type { MetadataEntry } from '../metadata/metadata-entry.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { checkNotPaused } from '../placement/move-pause.js';
import { isMajority, placementInput } from '../placement/placement-plan.js';
import { beforeDrain, type DecidingLeader, reachableNodes } from './drain-changes.js';
import { firstTargets } from './gradual-departure.js';
import { raiseLevelWithout } from './level-raising.js';

type Departure = MemberCommand & { readonly kind: 'remove' | 'replace' };

/**
 * Removes or replaces a node, as the leader of group 0, and resolves once the decision is applied. Removing a removed
 * node succeeds. The leader checks by the placement rule that every replica has a place. The rebalancer then moves
 * them, within its limits. Below cluster level 7, the decision has all targets instead.
 *
 * @throws {FlotillaError} InvalidArgument, UnsafeMembershipChange, QuotaExceeded, QuorumLost, or the proposal's error
 */
export async function decideDeparture(
  command: Departure,
  leader: DecidingLeader,
  wait: WaitOptions,
): Promise<MemberDecision> {
  const { node } = command;
  const { metadata } = leader;
  const replacement = command.kind === 'replace' ? command.replacement : 0;
  for (;;) {
    metadata.checkActing();
    const facts = metadata.state.level < FeatureLevel.plannedRemovals ? undefined : await leader.facts();
    const { state } = metadata;
    const present = state.topology.nodes.get(node)?.state;
    const done = { node: 0, index: state.index };
    if (present === 'decommissioned') return done;
    checkMajorities(node, leader);
    if (present === 'draining' && replacement === 0) return done;
    const before = present === 'draining' ? beforeDrain(state, node, replacement) : state;
    if (before === undefined) return done;
    if ([...state.targets.values()].some(({ voters }) => voters.includes(node)))
      checkNotPaused(state, 'node', `node ${node} cannot leave`);
    if (facts === undefined) return departAtFirstLevel(node, replacement, leader, wait);
    try {
      const input = {
        ...placementInput(before, reachableNodes(leader), facts),
        remove: node,
        replacement: replacement || undefined,
      };
      const topologyVersion = state.topology.version;
      const entry: MetadataEntry =
        state.level < FeatureLevel.cordons
          ? { kind: 'departure', node, topologyVersion, targets: planDeparture(input) }
          : { kind: 'gradual-departure', node, replacement, topologyVersion, targets: firstTargets(state, input) };
      return await metadata.proposeAsLeader(entry, wait);
    } catch (error) {
      if (isFlotillaError(error, 'UnsafeMembershipChange')) throw refusedReplacement(error, replacement, leader);
      if (!isStalePlan(error)) throw error;
    }
  }
}

/**
 * At cluster level 1 every replica plans by itself, with the rule of release 0.1. If that rule refuses, the leader
 * checks the actual voters: it may still remove a node that never became a voter, or one of two servers.
 */
async function departAtFirstLevel(
  node: number,
  replacement: number,
  leader: DecidingLeader,
  wait: WaitOptions,
): Promise<MemberDecision> {
  const { metadata } = leader;
  const reachable = reachableNodes(leader);
  const drain = (counted: readonly number[]): Promise<MemberDecision> =>
    metadata.proposeAsLeader(
      { kind: 'topology', change: { kind: 'drain', node, replacement, reachable: counted } },
      wait,
    );
  const outcome = await decidedOrTooFew(() => drain(reachable));
  if (!(outcome instanceof Error)) return outcome;
  if (replacement !== 0) {
    const ignored =
      outcome.code === 'QuorumLost' ? ignorableDeadNodes(metadata.state, node, replacement, reachable) : [];
    if (ignored.length === 0) throw refusedReplacement(outcome, replacement, leader);
    return drain([...reachable, ...ignored].toSorted((a, b) => a - b));
  }
  planWithout(node, leader);
  const heldBackBy = await raiseLevelWithout(leader, node, FeatureLevel.plannedRemovals);
  if (heldBackBy.length > 0) throw needsUpgrade(node, outcome, heldBackBy);
  const targets = planWithout(node, leader);
  const topologyVersion = metadata.state.topology.version;
  return metadata.proposeAsLeader({ kind: 'departure', node, topologyVersion, targets }, wait);
}

/** A group without a majority cannot remove a voter. It needs a repair. */
function checkMajorities(node: number, leader: DecidingLeader): void {
  const alive = reachableNodes(leader);
  for (const { group, voters } of leader.metadata.state.routing.groups.values()) {
    const reachable = voters.filter((voter) => alive.includes(voter)).length;
    if (group === METADATA_GROUP || !voters.includes(node) || reachable * 2 > voters.length) continue;
    throw quorumLost(
      { group, reachable, voters: voters.length },
      `group ${group} has no majority to take node ${node} out: ${reachable} of its ${voters.length} voters can be ` +
        'reached. Nothing was changed; bring voters back, or run "flotilla repair" if they are lost for good',
    );
  }
}

type TooFewVoters = FlotillaError<'UnsafeMembershipChange'> | FlotillaError<'QuorumLost'>;

/** Returns the decision, or the refusal that a group would have too few voters. @throws any other refusal */
async function decidedOrTooFew(decide: () => Promise<MemberDecision>): Promise<MemberDecision | TooFewVoters> {
  try {
    return await decide();
  } catch (error) {
    if (isFlotillaError(error, 'UnsafeMembershipChange') || isFlotillaError(error, 'QuorumLost')) return error;
    throw error;
  }
}

/**
 * The dead nodes that need not block a replacement. Replicas check the quorums of the targets, which include nodes that
 * died before they ever voted. None is ignorable unless the real voters have their quorums, and the replacement can
 * take every place: otherwise the replicas might choose a dead node for one.
 */
function ignorableDeadNodes(
  state: MetadataState,
  node: number,
  replacement: number,
  reachable: readonly number[],
): number[] {
  const isReachable = (id: number): boolean => reachable.includes(id);
  const actual = [...state.routing.groups.values()].map(({ voters }) => voters);
  const intended = [...state.targets.values()].flatMap(({ voters }) => (voters.includes(node) ? voters : []));
  if (!isReachable(replacement) || intended.includes(replacement)) return [];
  if (!actual.every((voters) => isMajority(voters, isReachable))) return [];
  const voting = new Set(actual.flat());
  return [...new Set(intended)].filter((id) => !isReachable(id) && !voting.has(id));
}

/** Rewords the refusal if the replacement is already in the group, since "replace the node" would be no help. */
function refusedReplacement(refusal: TooFewVoters, replacement: number, { metadata }: DecidingLeader): FlotillaError {
  if (refusal.code !== 'UnsafeMembershipChange') return refusal;
  const { node, group } = refusal.details;
  if (metadata.state.targets.get(group)?.voters.includes(replacement) !== true) return refusal;
  return unsafeChange(
    refusal.details,
    `node ${replacement} already belongs to group ${group}, so it cannot replace node ${node}. Nothing was changed; ` +
      `add another node, or remove node ${node} if it is dead (members remove)`,
  );
}

function planWithout(node: number, leader: DecidingLeader): GroupTarget[] {
  return planDeparture({ ...placementInput(leader.metadata.state, reachableNodes(leader)), remove: node });
}

function needsUpgrade(node: number, { details }: TooFewVoters, heldBackBy: readonly number[]): FlotillaError {
  const { group, voters } = details;
  const required = 'required' in details ? details.required : Math.floor(voters / 2) + 1;
  return unsafeChange(
    { node, group, voters, required, heldBackBy: heldBackBy[0] as number },
    `node ${node} counts as a voter of group ${group} for nodes of an earlier release. It can be taken out once node ` +
      `${heldBackBy.join(', ')} is connected and runs this release. Nothing was changed`,
  );
}
