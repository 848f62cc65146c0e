import {
  asUser,
  copyOf,
  type FieldPath,
  type Fields,
  holderOf,
  isSameField,
  missingFields,
  setField,
  type ShapedState,
  unnotedFields,
} from '@flotilla/machine-format/internal';
import { firstInitialOf } from '../define-machine.js';
import type { AnyMachine } from '../machine-types.js';
import { fieldsThatNoCommandDeletes } from '../migrations/unnoted-deletes.js';
import { fieldsOf, type InitialField } from './generated-fields.js';

/** `initial` is called this many times to find what it generates. A coin's toss is missed in 1 of 4,000 runs. */
const SAMPLES = 12;
const NONE: readonly FieldPath[] = [];

type Stored = Pick<ShapedState, 'value' | 'deleted'>;

/** Gives old states the fields that were added to `initial` of one version since they were stored. */
export class AddedFields {
  readonly #machine: AnyMachine;
  #fields: ReadonlyMap<FieldPath, InitialField['value']> | undefined;
  #paths: readonly FieldPath[] | undefined;
  #neverDeleted: readonly FieldPath[] | undefined;

  constructor(machine: AnyMachine) {
    this.#machine = machine;
  }

  /** The fields of the initial state, also those of the plain objects in it. */
  get paths(): readonly FieldPath[] {
    return (this.#paths ??= [...this.#kinds.keys()]);
  }

  get #kinds(): ReadonlyMap<FieldPath, InitialField['value']> {
    if (this.#fields !== undefined) return this.#fields;
    const results = Array.from({ length: SAMPLES }, () => asUser(this.#machine.initial));
    // Calls in a row may all see the same time.
    const fields = fieldsOf([...results, firstInitialOf(this.#machine) ?? results[0]]);
    return (this.#fields = new Map(fields.map(({ path, value }) => [path, value])));
  }

  /** Whether a state lacks an added field that might get another value the next time. */
  lacksGenerated(state: Stored): boolean {
    return this.#lackedBy(state).some((path) => this.#kinds.get(path) !== 'fixed');
  }

  /**
   * The state's value itself if it lacks no added field, and otherwise a copy with them.
   *
   * @param isForReader The copy will not be stored, so it gets no generated value, which the next reader would not see
   */
  filled(state: Stored, isForReader: boolean = false): object {
    const added = this.#lackedBy(state).filter((path) => !isForReader || this.#kinds.get(path) !== 'varies');
    if (added.length === 0) return state.value;
    const [filled, initial] = [copyOf(state.value), asUser(this.#machine.initial)];
    for (const path of added) {
      const [name, holder] = [path.at(-1) as string, holderOf(initial, path)];
      if (holder !== undefined && Object.hasOwn(holder, name))
        setField(holderOf(filled, path) as Fields, name, copyOf(holder[name]));
    }
    return filled;
  }

  #lackedBy({ value, deleted }: Stored): FieldPath[] {
    if (deleted !== undefined) return unnotedFields(value, this.paths, deleted);
    this.#neverDeleted ??= fieldsThatNoCommandDeletes(this.#machine, this.paths);
    return unnotedFields(value, this.#neverDeleted, undefined);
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
}
