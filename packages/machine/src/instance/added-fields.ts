import {
  asUser,
  copyOf,
  type FieldPath,
  type Fields,
  holderOf,
  isSameField,
  kindOf,
  missingFields,
  setField,
  type ShapedState,
  unnotedFields,
} from '@flotilla/machine-format/internal';
import type { AnyMachine } from '../define-machine.js';

/**
 * An object that would bring more fields than this holds data, such as the seats of a hall. Each command checks all
 * fields.
 */
const FIELDS_MAX = 256;
const NONE: readonly FieldPath[] = [];

/** Gives old states the fields that were added to `initial` of one version since they were stored. */
export class AddedFields {
  readonly #machine: AnyMachine;
  #paths: readonly FieldPath[] | undefined;
  #neverDeleted: readonly FieldPath[] | undefined;

  constructor(machine: AnyMachine) {
    this.#machine = machine;
  }

  /** The fields of the initial state, also those of the plain objects in it. */
  get paths(): readonly FieldPath[] {
    return (this.#paths ??= pathsIn(asUser(this.#machine.initial)));
  }

  /** The state's value itself if it lacks no added field, and otherwise a copy with them. */
  filled({ value, deleted }: Pick<ShapedState, 'value' | 'deleted'>): object {
    const added = unnotedFields(
      value,
      deleted === undefined ? this.#fieldsThatNoCommandDeletes() : this.paths,
      deleted,
    );
    if (added.length === 0) return value;
    const [filled, initial] = [copyOf(value), asUser(this.#machine.initial)];
    for (const path of added) {
      const name = path.at(-1) as string;
      setField(holderOf(filled, path) as Fields, name, copyOf(holderOf(initial, path)?.[name]));
    }
    return filled;
  }

  /** The note for a state that this code has made. It is `before` itself if that still holds. */
  deletedIn(state: unknown, before: readonly FieldPath[] = NONE): readonly FieldPath[] {
    const known = missingFields(state, this.paths);
    if (known.length + before.length === 0) return before;
    // During a deploy, a member with old code keeps what one with new code has noted.
    const unknown = missingFields(state, before).filter((path) => !known.some((each) => isSameField(each, path)));
    const all = [...known, ...unknown];
    const isSame = all.length === before.length && all.every((path) => before.some((each) => isSameField(each, path)));
    return isSame ? before : all;
  }

  /**
   * A state of release 0.6 has no note, so the commands are the only evidence of why it lacks a field. An inner field
   * may have gone with an assignment, which leaves no such trace.
   */
  #fieldsThatNoCommandDeletes(): readonly FieldPath[] {
    if (this.#neverDeleted !== undefined) return this.#neverDeleted;
    const { commands, migrate } = this.#machine;
    const source = Object.values(commands).join('\n');
    const deletesAny = migrate !== undefined || /\bdelete\s+[\w$]+\s*\[|\bdeleteProperty\b/.test(source);
    const named = Array.from(
      source.matchAll(/\bdelete\s+[\w$]+\s*\??\.\s*([\p{ID_Continue}$]+)/gu),
      ([, name]) => name,
    );
    const isKept = ([name, inner]: FieldPath): boolean => !deletesAny && inner === undefined && !named.includes(name);
    return (this.#neverDeleted = this.paths.filter(isKept));
  }
}

function pathsIn(initial: unknown): FieldPath[] {
  const paths: FieldPath[] = [];
  const queue: (readonly [FieldPath, unknown])[] = [[[], initial]];
  for (const [path, value] of queue) {
    const fields = kindOf(value) === 'object' ? Object.entries(value as Fields) : [];
    if (paths.length + fields.length > FIELDS_MAX) continue;
    for (const [name, inner] of fields) {
      paths.push([...path, name]);
      queue.push([[...path, name], inner]);
    }
  }
  return paths;
}
