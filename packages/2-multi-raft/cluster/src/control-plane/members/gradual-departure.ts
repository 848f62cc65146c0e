import { isFlotillaError } from '@flotilla/errors';
import type { GroupPlacement } from '@flotilla/routing';
import { type DeparturePlanInput, type GroupTarget, nodesInState, planDeparture } from '@flotilla/routing/internal';
import { unsafeChange } from '../metadata/cluster-errors.js';
import type { MetadataState } from '../metadata/metadata-state.js';

type Targets = ReadonlyMap<number, GroupPlacement>;

/**
 * Checks that all replicas of a node have a place, after those of the nodes that are leaving already. Returns the
 * targets that change at once, because they need no copy of a voter's replica.
 *
 * @param input Its targets may differ from those of `state`, if a drain that has begun gets another replacement
 * @throws {FlotillaError} as `planDeparture`; UnsafeMembershipChange if another removal needs the node
 */
export function firstTargets(state: MetadataState, input: DeparturePlanInput): GroupTarget[] {
  const { remove, targets } = input;
  const projected = afterOtherDepartures(state, input);
  const final = new Map(planDeparture({ ...input, targets: projected }).map((target) => [target.group, target]));
  return [...targets.values()].flatMap(({ group, voters, learners }): GroupTarget[] => {
    const planned = final.get(group);
    const staying = voters.filter((voter) => voter !== remove);
    const isDropped = planned !== undefined && planned.voters.length < (projected.get(group)?.voters.length ?? 0);
    const next = {
      group,
      voters: isDropped && staying.length > 0 ? staying : voters,
      learners: learners.includes(remove) ? (planned?.learners ?? []).filter((id) => !voters.includes(id)) : learners,
    };
    checkOtherDepartures(input, next);
    const known = state.targets.get(group);
    return known?.voters.join() === next.voters.join() && known.learners.join() === next.learners.join() ? [] : [next];
  });
}

/**
 * Refuses to remove a node that has to take over a replica from a draining node, even if it holds no replica yet.
 * Otherwise the earlier removal would never end, or would leave the group with too few voters.
 *
 * @param next The target of the group once the removal is decided
 */
function checkOtherDepartures(input: DeparturePlanInput, { group, voters: next }: GroupTarget): void {
  const { topology, table, targets, reachable, remove, replicationFactor } = input;
  const isDraining = (id: number): boolean => id !== remove && topology.nodes.get(id)?.state === 'draining';
  const present = table.groups.get(group)?.voters ?? [];
  const before = targets.get(group)?.voters ?? [];
  const isTakingOver = reachable.has(remove) && before.includes(remove) && !present.includes(remove);
  const waiting = (isTakingOver ? [...next, ...present.filter((id) => reachable.has(id))] : next).find(isDraining);
  const required = Math.min(replicationFactor, (isTakingOver ? before : next).length);
  const voters = nodesInState(topology, 'active', 'joining').filter(
    ({ id, voter, state }) => voter && id !== remove && (state === 'active' || reachable.has(id)),
  ).length;
  if (waiting === undefined || voters >= required) return;
  throw unsafeChange(
    { node: remove, group, voters, required },
    `node ${remove} cannot be removed while node ${waiting} is being removed: group ${group} would have ${voters} of ` +
      `the ${required} voters that it must have. Nothing was changed; add a node first, or run ` +
      `"flotilla members keep ${waiting}"`,
  );
}

/** The targets as they will be when the other draining nodes have left. One that cannot leave now changes nothing. */
function afterOtherDepartures({ topology, replacements }: MetadataState, input: DeparturePlanInput): Targets {
  let { targets } = input;
  for (const { id: remove } of nodesInState(topology, 'draining')) {
    if (remove === input.remove) continue;
    try {
      targets = withTargets(
        targets,
        planDeparture({ ...input, targets, remove, replacement: replacements.get(remove) }),
      );
    } catch (error) {
      if (!isFlotillaError(error)) throw error;
    }
  }
  return targets;
}

/** The targets with some of them changed. */
export function withTargets(targets: Targets, changed: readonly GroupTarget[]): Targets {
  const next = new Map(targets);
  for (const target of changed) {
    const known = targets.get(target.group);
    if (known !== undefined) next.set(target.group, { ...known, ...target });
  }
  return next;
}
