// What becomes of the keys of a node's certificates when the node leaves. Only entries of cluster level 12 set a mark,
// so the entries of an earlier log revoke nothing.
import type { NodeInfo } from '@flotilla/routing';
import { REVOCATION_LEVEL } from './access-state.js';
import { memberOf } from './metadata-changes.js';
import type { MetadataEntry, RemovalStep } from './metadata-entry.js';
import type { KeyMark, MetadataState } from './metadata-state.js';

/** The entry for a removal that an operator has asked for. A cluster below level 12 removes without revoking. */
export function revokingEntry(state: MetadataState, step: RemovalStep): MetadataEntry {
  const hasKeys = removedBy(step).some((id) => (state.topology.nodes.get(id)?.spkiPins.length ?? 0) > 0);
  return hasKeys && state.level >= REVOCATION_LEVEL ? { kind: 'revoking', step } : step;
}

/** The entry that tells group 0 whether a node will need its key after a removal, if one is due. */
export function rejoinEntry(state: MetadataState, node: number, rejoins: boolean): MetadataEntry | undefined {
  const self = state.topology.nodes.get(node);
  const hasKeys = self !== undefined && self.state !== 'decommissioned' && self.spkiPins.length > 0;
  const mark = state.keyMarks.get(node);
  if (!hasKeys || state.level < REVOCATION_LEVEL) return undefined;
  return rejoins === (mark === 'keep') ? undefined : { kind: 'rejoins', node, rejoins };
}

/** Call it after the step was applied. */
export function withRevokingMarks(state: MetadataState, step: RemovalStep): MetadataState {
  const unmarked = removedBy(step).filter((id) => !state.keyMarks.has(id));
  const added = unmarked.map((id): [number, KeyMark] => [id, 'revoke']);
  return { ...state, keyMarks: new Map([...state.keyMarks, ...added]) };
}

/**
 * It also counts during a removal, which may begin just after the node has started.
 *
 * @throws {FlotillaError} InvalidArgument for an unknown or removed node
 */
export function withRejoinMark(state: MetadataState, node: number, rejoins: boolean): MetadataState {
  memberOf(state.topology, node);
  const keyMarks = new Map(state.keyMarks);
  if (rejoins) keyMarks.set(node, 'keep');
  else if (keyMarks.get(node) === 'keep') keyMarks.delete(node);
  return { ...state, keyMarks };
}

/**
 * Revokes the keys of the marked nodes that have left, and drops the marks that have served. No limit applies, since a
 * removal must not fail at its end.
 */
export function withRemovedKeysRevoked(state: MetadataState): MetadataState {
  const { topology, access } = state;
  const keyMarks = new Map(state.keyMarks);
  const revoked: string[] = [];
  for (const [id, mark] of state.keyMarks) {
    const node = topology.nodes.get(id);
    const hasLeft = node === undefined || node.state === 'decommissioned';
    if (!hasLeft && (mark === 'keep' || node.state === 'draining')) continue;
    keyMarks.delete(id);
    if (node?.state === 'decommissioned' && mark === 'revoke') revoked.push(...unsharedKeys(state, node));
  }
  if (keyMarks.size === state.keyMarks.size) return state;
  const certificates = revoked.length === 0 ? access.certificates : new Set([...access.certificates, ...revoked]);
  return { ...state, keyMarks, access: { ...access, certificates } };
}

/** A member with nothing on record, as after a restore, may have any key. A revocation could shut it out for good. */
function unsharedKeys({ topology, spiffeIds }: MetadataState, removed: NodeInfo): string[] {
  const members = [...topology.nodes.values()].filter(({ state }) => state !== 'decommissioned');
  if (members.some(({ id, spkiPins }) => spkiPins.length === 0 && !spiffeIds.has(id))) return [];
  return removed.spkiPins.filter((pin) => !members.some(({ spkiPins }) => spkiPins.includes(pin)));
}

function removedBy(step: RemovalStep): readonly number[] {
  return step.kind === 'repair-begin' ? step.lostNodes : [step.node];
}
