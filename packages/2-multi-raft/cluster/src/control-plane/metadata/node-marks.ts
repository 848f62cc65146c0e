import { applyDeparture, checkVersion, memberOf } from './metadata-changes.js';
import type { MetadataEntry } from './metadata-entry.js';
import type { MetadataState } from './metadata-state.js';

/** @throws {FlotillaError} InvalidArgument for an unknown node, or if the decision is stale */
export function applyCordon(
  state: MetadataState,
  entry: MetadataEntry & { readonly kind: 'cordon' | 'timed-cordon' },
): MetadataState {
  const { id } = memberOf(state.topology, entry.node);
  checkVersion('topologyVersion', state.topology, entry.topologyVersion);
  const [reason, untilMs] = entry.kind === 'cordon' ? [entry.reason] : (['operator', entry.untilMs] as const);
  return {
    ...state,
    cordons: withMark(state.cordons, id, reason),
    cordonEnds: withMark(state.cordonEnds, id, untilMs),
  };
}

/** @throws {FlotillaError} as `applyDeparture` */
export function applyGradualDeparture(
  state: MetadataState,
  entry: MetadataEntry & { readonly kind: 'gradual-departure' },
): MetadataState {
  const replacement = entry.replacement === 0 ? undefined : entry.replacement;
  const next = applyDeparture(state, { ...entry, kind: 'departure' });
  return { ...next, replacements: withMark(state.replacements, entry.node, replacement) };
}

/** A cordon ends with its node, and a replacement with the drain that it was named for. */
export function withoutStaleMarks(state: MetadataState): MetadataState {
  const { topology, cordons, cordonEnds, replacements } = state;
  if (cordons.size === 0 && replacements.size === 0) return state;
  const stateOf = (node: number): string | undefined => topology.nodes.get(node)?.state;
  return {
    ...state,
    cordons: new Map([...cordons].filter(([node]) => stateOf(node) !== 'decommissioned')),
    cordonEnds: new Map([...cordonEnds].filter(([node]) => stateOf(node) !== 'decommissioned')),
    replacements: new Map([...replacements].filter(([node]) => stateOf(node) === 'draining')),
  };
}

function withMark<Mark>(marks: ReadonlyMap<number, Mark>, node: number, mark: Mark | undefined): Map<number, Mark> {
  const others = [...marks].filter(([id]) => id !== node);
  return new Map(mark === undefined ? others : [...others, [node, mark] as const].sort(([a], [b]) => a - b));
}
