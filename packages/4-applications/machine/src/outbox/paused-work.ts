// After a restore of the cluster, or an import, work that could reach the outside world waits for `resumeEffects`.
import type { KvStore } from '@flotilla/kv';
import { copyKindOf } from '@flotilla/kv/internal';
import type { MachinesByName } from '../named-machines.js';

export function haveEffects(machines: MachinesByName): boolean {
  return [...machines.values()].some(({ effects = {} }) => Object.keys(effects).length > 0);
}

/**
 * A message of an imported instance waits too, since its receiver may be no copy, and start an effect.
 *
 * @param hasEffects Whether any machine or database of this member has an effect
 */
export function awaitsResumption(
  store: KvStore,
  { kind, owner }: { readonly kind: 'effect' | 'message' | 'receipt'; readonly owner: string },
  hasEffects: boolean,
): boolean {
  if (kind === 'effect') return copyKindOf(store, owner) !== undefined;
  return kind === 'message' && hasEffects && copyKindOf(store, owner) === 'import';
}
