import { type GroupPlacement, planRemoval, planReplacement, targetAfterStep } from '@flotilla/routing/internal';
import type { TopologyChange } from '../control-plane/metadata/cluster-change.js';
import type { MetadataState } from '../control-plane/metadata/metadata-state.js';

/**
 * The targets after a `drain` entry, which only release 0.1 logged. Today's `departure` carries its targets. This entry
 * does not, so each replica plans them, and must get the result that release 0.1 got.
 */
export function targetsAfterDrain(
  state: MetadataState,
  change: TopologyChange & { readonly kind: 'drain' },
): Map<number, GroupPlacement> {
  const input = {
    topology: state.topology,
    table: { ...state.routing, groups: state.targets },
    remove: change.node,
    replicationFactor: state.replicationFactor,
    reachable: new Set(change.reachable),
  };
  const steps = change.replacement === 0 ? planRemoval(input) : planReplacement({ ...input, add: change.replacement });
  const targets = new Map(state.targets);
  for (const step of steps) {
    const target = targets.get(step.group);
    if (target !== undefined) targets.set(step.group, { ...target, ...targetAfterStep(target, step) });
  }
  return targets;
}
