import { concat } from '@flotilla/bytes';
import { applyPatch, type Patch } from '../values/patch.js';
import { decodeFirstValue } from '../values/value-codec.js';
import { damagedInstance } from './damage.js';
import { type FieldPath, noteIn } from './fields.js';
import { type Head, NO_HEAD } from './head.js';
import { partSuffix, type ReadKey } from './suffixes.js';
import type { Steps } from './steps.js';

/** A decoded state in the shape of one version. Version 0 is an instance that does not exist. */
export interface ShapedState {
  readonly version: number;
  readonly value: object;
  readonly size: number;
  /** The fields of `initial` that it lacks on purpose. Undefined if they are unknown. */
  readonly deleted?: readonly FieldPath[] | undefined;
}

/** An instance in memory. */
export interface InstanceState {
  head: Head;
  current: ShapedState;
  /** What `initial` or `migrate` made of `current`. It is stored only with a command that succeeds. */
  converted: ShapedState | undefined;
}

/** The keys of one instance at one moment. */
export interface InstanceSource {
  readonly head: Head;
  readonly read: ReadKey;
}

export function absentState(): InstanceState {
  return stateOf(NO_HEAD, { version: 0, value: {}, size: 0 });
}

export function stateOf(head: Head, current: ShapedState): InstanceState {
  return { head, current, converted: undefined };
}

/**
 * Decodes an instance whose head has no `former` format. It reads the source only before its first pause.
 *
 * @param known An earlier, committed state of the instance. It is used up, unless `copies` is given
 * @param copies See `applyPatch`
 * @throws {FlotillaError} InvalidArgument if a client has damaged the keys
 */
export function* loadState(source: InstanceSource, known?: InstanceState, copies?: Set<unknown>): Steps<InstanceState> {
  const { head } = source;
  if (known?.head.id === head.id) return known;
  const start =
    head.parts > 0 && known?.head.saveId === head.saveId && known.head.parts <= head.parts ? known : undefined;
  let rest = head.parts === 0 ? head.inline : partsFrom(source, start?.head.parts ?? 0);
  let value: unknown = start?.current.value ?? {};
  let deleted = start?.current.deleted;
  while (rest.length > 0) {
    try {
      const [patch, after] = decodeFirstValue(rest);
      value = applyPatch(value, patch as Patch, start && copies);
      deleted = noteIn(patch as Patch) ?? deleted;
      rest = after;
    } catch (cause) {
      throw damagedInstance('its state was overwritten', cause);
    }
    if (head.parts > 0) yield;
  }
  return stateOf(head, { version: head.version, value: value as object, size: head.size, deleted });
}

function partsFrom({ head, read }: InstanceSource, first: number): Uint8Array {
  const parts = [];
  for (let part = first; part < head.parts; part++) {
    const suffix = partSuffix(head.saveId, part);
    const value = read(suffix);
    if (value === undefined) throw damagedInstance(`its key ending in ${suffix} was deleted`);
    parts.push(value);
  }
  return concat(parts);
}
