import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { METADATA_GROUP } from '@flotilla/routing/internal';
import type { WaitOptions } from '../../host/group-set/hosted-groups.js';
import type { MemberCommand, MemberDecision } from '../control/member-requests.js';
import { quorumLost, unsafeChange } from '../metadata/cluster-errors.js';
import { isStalePlan } from '../metadata/metadata-changes.js';
import type { RemovalStep } from '../metadata/metadata-entry.js';
import { revokingEntry } from '../metadata/removed-keys.js';
import { checkNotPaused } from '../placement/move-pause.js';
import { placementInput } from '../placement/placement-plan.js';
import { beforeDrain, type DecidingLeader, reachableNodes } from './drain-changes.js';
import { firstTargets } from './gradual-departure.js';

/** Only an operator's removal revokes keys. A server that the cluster gives up by itself may return. */
export type Asker = 'operator' | 'cluster';

type Departure = MemberCommand & { readonly kind: 'remove' | 'replace' };

/**
 * Removes or replaces a node, as the leader of group 0, and resolves once the decision is applied. Removing a removed
 * node succeeds. The leader checks by the placement rule that every replica has a place. The rebalancer then moves
 * them, within its limits.
 *
 * @throws {FlotillaError} InvalidArgument, UnsafeMembershipChange, QuotaExceeded, QuorumLost, or the proposal's error
 */
export async function decideDeparture(
  command: Departure,
  leader: DecidingLeader,
  wait: WaitOptions,
  askedBy: Asker,
): Promise<MemberDecision> {
  const { node } = command;
  const { metadata } = leader;
  const replacement = command.kind === 'replace' ? command.replacement : 0;
  for (;;) {
    metadata.checkActing();
    const facts = await leader.facts();
    const { state } = metadata;
    const present = state.topology.nodes.get(node)?.state;
    const done = { node: 0, index: state.index };
    if (present === 'decommissioned') return done;
    checkMajorities(node, leader);
    if (present === 'draining' && replacement === 0) return done;
    const before = present === 'draining' ? beforeDrain(state, node) : state;
    if ([...state.targets.values()].some(({ voters }) => voters.includes(node)))
      checkNotPaused(state, 'node', `node ${node} cannot leave`);
    try {
      const input = {
        ...placementInput(before, reachableNodes(leader), facts),
        remove: node,
        replacement: replacement || undefined,
      };
      const topologyVersion = state.topology.version;
      const targets = firstTargets(state, input);
      const step: RemovalStep = { kind: 'gradual-departure', node, replacement, topologyVersion, targets };
      const revokes = askedBy === 'operator' && command.kind === 'remove';
      return await metadata.proposeAsLeader(revokes ? revokingEntry(state, step) : step, wait);
    } catch (error) {
      if (isFlotillaError(error, 'UnsafeMembershipChange')) throw refusedReplacement(error, replacement, leader);
      if (!isStalePlan(error)) throw error;
    }
  }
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

/** Rewords the refusal if the replacement is already in the group, since "replace the node" would be no help. */
function refusedReplacement(
  refusal: FlotillaError<'UnsafeMembershipChange'>,
  replacement: number,
  { metadata }: DecidingLeader,
): FlotillaError {
  const { node, group } = refusal.details;
  if (metadata.state.targets.get(group)?.voters.includes(replacement) !== true) return refusal;
  return unsafeChange(
    refusal.details,
    `node ${replacement} already belongs to group ${group}, so it cannot replace node ${node}. Nothing was changed; ` +
      `add another node, or remove node ${node} if it is dead (members remove)`,
  );
}
