import { isFlotillaError } from '@flotilla/errors';
import type { GroupPlacement } from '@flotilla/routing';
import { type DeparturePlanInput, type GroupTarget, nodesInState, planDeparture } from '@flotilla/routing/internal';
import type { MetadataState } from '../metadata/metadata-state.js';

type Targets = ReadonlyMap<number, GroupPlacement>;

/**
 * Checks that all replicas of a node have a place, after those of the nodes that are leaving already. Returns the
 * targets that change at once, because they need no copy of a voter's replica.
 *
 * @param input Its targets may differ from those of `state`, if a drain that has begun gets another replacement
 * @throws {FlotillaError} as `planDeparture`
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
    const known = state.targets.get(group);
    return known?.voters.join() === next.voters.join() && known.learners.join() === next.learners.join() ? [] : [next];
  });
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
