import { checkSize, type FlotillaError, incompatibleVersion, invalidArgument, shown } from '@flotilla/errors/internal';
import { type Call, chosenKey, NO_KEY } from '@flotilla/protocol/internal';
import {
  asUser,
  checkState,
  copyOf,
  failureOutcome,
  type FieldPath,
  type InstanceState,
  returned,
  type ShapedState,
  sizeOf,
  STATE_BYTES_MAX,
  type StoredOutboxItem,
  thrownBy,
} from '@flotilla/machine-format/internal';
import type { QueryContext } from '../contexts.js';
import { versionsOf } from '../define-machine.js';
import type { AnyMachine } from '../machine-types.js';
import type { Changes } from '../draft/comparison.js';
import { Draft } from '../draft/draft.js';
import { type CodedIndex, commonValuesOf, IndexCode, type IndexValues, NO_VALUES } from '../indexes/index-code.js';
import type { IndexFailure } from '../indexes/index-failure.js';
import { effectAmong } from '../outbox/effect-version.js';
import { AddedFields } from './added-fields.js';
import { argumentsOf } from './arguments.js';
import { hasNewTime } from './generated-fields.js';
import { missingParameter, type ParameterCounts, parametersOfCommand } from './parameters.js';
import { type Circumstances, type Actions, runContext } from './run-context.js';

type UserFunction = (this: unknown, ...args: unknown[]) => unknown;
export type CallKind = 'commands' | 'queries';

/** A run of a command that has returned. It has changed nothing yet. */
export interface Run extends Changes, Readonly<Pick<Actions, 'timers' | 'outgoing' | 'removesInstance'>> {
  readonly outcome: Uint8Array;
  /** The state that the changes are for. */
  readonly base: ShapedState;
  /** Of the new state. Both are undefined if the stored state stays as it is. */
  readonly deleted: readonly FieldPath[] | undefined;
  readonly values: IndexValues | undefined;
  /** An index that fails for the new state, and did not for the stored one. The run must then not count. */
  readonly indexFailure?: IndexFailure | undefined;
}

/** What a timer or a message needs of the code. `version` is that which wrote the arguments of a timer. */
export type NeededCommand = Pick<StoredOutboxItem, 'name' | 'version' | 'argumentsTaken'>;

interface Converted extends Pick<ShapedState, 'value' | 'deleted'> {
  readonly hasGenerated: boolean;
}

interface Version {
  readonly machine: AnyMachine;
  readonly fields: AddedFields;
  readonly indexes: IndexCode;
}

/**
 * All versions of the user's machine in this process. It holds no state.
 *
 * What its methods throw is meant for `failureOutcome`: what user code threw, InvalidArgument or LimitExceeded for a
 * value that cannot be stored, and IncompatibleVersion for a version that this code lacks.
 */
export class MachineCode {
  /** The newest version. */
  readonly version: number;
  /** 1, unless earlier versions were removed from the code. */
  readonly oldestVersion: number;
  readonly #versions: readonly Version[];
  /** The converted states that have an added field with a generated value. */
  readonly #withGenerated = new WeakSet<ShapedState>();

  constructor(newest: AnyMachine) {
    this.#versions = versionsOf(newest).map((machine) => ({
      machine,
      fields: new AddedFields(machine),
      indexes: new IndexCode(machine),
    }));
    this.version = newest.version;
    this.oldestVersion = newest.version + 1 - this.#versions.length;
  }

  /** Undefined if this code lacks the version. */
  indexes(version: number): IndexCode | undefined {
    return this.#versions[version - this.oldestVersion]?.indexes;
  }

  get newestIndexes(): readonly CodedIndex[] {
    return this.#version(this.version).indexes.all;
  }

  /** What the indexes of a version give for a state. Never throws. */
  indexValuesOf(version: number, state: InstanceState): IndexValues {
    const indexes = this.indexes(version);
    if (indexes === undefined || indexes.all.length === 0) return NO_VALUES;
    try {
      const whole = this.stateIn(version, state).value;
      // `migrate` may generate values too, so it runs a second time.
      const isMigrated = state.current.version > 0 && state.current.version < version;
      const read = isMigrated ? this.#migrated(state.current, version, true).value : this.stateToRead(version, state);
      const values = valuesIn(indexes, whole);
      return read === whole ? values : commonValuesOf(values, valuesIn(indexes, read));
    } catch (error) {
      return indexes.failedWith(error);
    }
  }

  /** The fields of the initial state. */
  fields(version: number): readonly FieldPath[] {
    return this.#version(version).fields.paths;
  }

  has(kind: CallKind, version: number, name: string): boolean {
    return Object.hasOwn(this.#versions[version - this.oldestVersion]?.machine[kind] ?? {}, name);
  }

  /** Undefined if the version lacks it. */
  commandIn(version: number, name: string): object | undefined {
    return this.has('commands', version, name) ? this.#function('commands', version, name) : undefined;
  }

  /** Whether an effect that a version has ordered runs other code than that of the newest. */
  needsEarlierVersion(effect: string, orderedIn: number): boolean {
    const codes = this.#versions
      .filter(({ machine }) => machine.version >= orderedIn)
      .map(({ machine }) => machine.effects?.[effect]);
    return codes.find((code) => code !== undefined) !== codes.at(-1);
  }

  /**
   * What a version lacks for a timer or a message: the command, or a parameter. Undefined if nothing, and if this code
   * lacks the whole version. A new version is free to drop a parameter.
   */
  missingFor(
    version: number,
    { name, version: writtenIn = version, argumentsTaken }: NeededCommand,
  ): string | undefined {
    if (version < this.oldestVersion || version > this.version) return undefined;
    const what = `the command ${shown(name)}`;
    if (!this.has('commands', version, name)) return `${what} is not in the code of the leading member`;
    if (writtenIn < version) return undefined;
    return missingParameter(what, this.parametersOf(name, version).declared, argumentsTaken);
  }

  /** The most parameters that a command has in any version up to one. */
  parametersOf(command: string, upTo: number = this.version): ParameterCounts {
    const counts = this.#versions
      .filter(({ machine }) => machine.version <= upTo && Object.hasOwn(machine.commands, command))
      .map(({ machine }) => parametersOfCommand(machine.commands[command] as object));
    return {
      declared: Math.max(0, ...counts.map(({ declared }) => declared)),
      read: Math.max(0, ...counts.map(({ read }) => read)),
    };
  }

  /** See `FoundEffect.parameters`. Undefined if this code lacks the effect. */
  declaredByEffect(effect: string, orderedIn: number = this.version): number | undefined {
    const versions = this.#versions.map(({ machine }) => machine);
    return effectAmong(versions, effect, orderedIn)?.parameters;
  }

  hasInAnyVersion(command: string): boolean {
    return this.#versions.some(({ machine }) => Object.hasOwn(machine.commands, command));
  }

  command(state: InstanceState, version: number, call: Call, circumstances: Circumstances): Run {
    const command = this.#function('commands', version, call.name);
    const { machine, fields, indexes } = this.#version(version);
    checkKey(machine, circumstances);
    const base = this.stateIn(version, state);
    const draft = new Draft(base.value);
    const run = draft.run((value): Run => {
      // The arguments of a timer come from the machine itself.
      const args = argumentsOf(call, circumstances.dueTimer === undefined ? machine.schemas : undefined);
      const { context, actions } = runContext(circumstances, machine);
      try {
        const outcome = outcomeOf(command, context, value, args);
        const { patch, growth, appends = false } = draft.changes(circumstances.mayAppend);
        const { timers, outgoing, removesInstance } = actions;
        const changesState = !removesInstance && (patch !== undefined || base !== state.current);
        const deleted = changesState ? fields.deletedIn(value, base.deleted) : undefined;
        const values = changesState ? indexes.valuesOf(value) : undefined;
        return { outcome, base, patch, growth, appends, timers, outgoing, removesInstance, deleted, values };
      } catch (error) {
        throw actions.refusal !== undefined && thrownBy(error) === actions.refusal ? actions.refusal : error;
      }
    });
    const { failures, excesses } = run.values ?? NO_VALUES;
    if (failures.size + excesses.size === 0) return run;
    // An index that was added later than the instance must not make it unusable.
    const before = state.current.version === 0 ? NO_VALUES : this.indexValuesOf(version, state);
    const [index, error] =
      [...failures, ...(before.excesses.size > 0 ? [] : excesses)].find(([name]) => !before.failures.has(name)) ?? [];
    return index === undefined ? run : { ...run, indexFailure: { index, key: chosenKey(circumstances.key), error } };
  }

  canMigrate(version: number, state: InstanceState): boolean {
    try {
      return this.stateIn(Math.max(version, state.current.version), state).size <= STATE_BYTES_MAX;
    } catch {
      return false;
    }
  }

  /** Whether readers must wait for an instance to be stored anew, because it lacks a field with a generated value. */
  needsStoring(version: number, state: InstanceState): boolean {
    const inUse = Math.max(version, state.current.version);
    return (
      state.current.version > 0 && this.canMigrate(inUse, state) && this.#withGenerated.has(this.stateIn(inUse, state))
    );
  }

  /** Whether the entries of an instance may change by themselves until it is stored anew, as with today's date. */
  mayChangeUnstored(version: number, state: InstanceState): boolean {
    if (this.needsStoring(version, state)) return true;
    const { version: stored, value } = state.current;
    return (
      stored > 0 &&
      stored < version &&
      this.canMigrate(version, state) &&
      hasNewTime(value, this.stateIn(version, state).value)
    );
  }

  /** The value of `stateIn`, without the generated values that are not stored yet. */
  stateToRead(version: number, state: InstanceState): object {
    const shaped = this.stateIn(version, state);
    return this.#withGenerated.has(shaped) ? this.#migrated(state.current, version, true).value : shaped.value;
  }

  /** Throws what would keep a command from starting: this code lacks it, or cannot migrate the state for it. */
  checkCanStart(state: InstanceState, version: number, { name }: Call): void {
    this.#function('commands', version, name);
    checkSize('the migrated state', this.stateIn(version, state).size, STATE_BYTES_MAX);
  }

  /** The run of a command that does nothing. It brings the state up to date with the code. */
  migration(state: InstanceState, version: number): Run {
    const base = this.stateIn(version, state);
    const { fields } = this.#version(version);
    return {
      deleted: fields.deletedIn(base.value, base.deleted),
      values: undefined,
      outcome: returned(undefined),
      base,
      patch: undefined,
      growth: 0,
      timers: undefined,
      outgoing: undefined,
      removesInstance: false,
    };
  }

  /** Returns the outcome, also that of a failure. Whatever the query changes is dropped. */
  query(state: InstanceState, version: number, call: Call, context: QueryContext): Uint8Array {
    try {
      const query = this.#function('queries', version, call.name);
      const { machine } = this.#version(version);
      checkKey(machine, context);
      return new Draft(this.stateToRead(version, state)).run((value) =>
        outcomeOf(query, context, value, argumentsOf(call, machine.schemas)),
      );
    } catch (error) {
      return failureOutcome(error, context.caller);
    }
  }

  /** The state in the shape of a version, with the fields that were added to it. */
  stateIn(version: number, state: InstanceState): ShapedState {
    const { current } = state;
    if (current.version > version) throw outdatedCode(version, current.version);
    if (state.converted?.version === version) return state.converted;
    const { machine, fields } = this.#version(version);
    const { value, deleted, hasGenerated } =
      current.version === 0
        ? { value: ownState(asUser(machine.initial), 'initial()'), deleted: undefined, hasGenerated: false }
        : this.#migrated(current, version, false);
    if (value === current.value) return current;
    state.converted = { version, value, size: sizeOf(value), deleted: fields.deletedIn(value, deleted) };
    if (hasGenerated) this.#withGenerated.add(state.converted);
    return state.converted;
  }

  #migrated(from: ShapedState, version: number, isForReader: boolean): Converted {
    let { value, deleted } = from;
    let hasGenerated = false;
    for (let at = from.version; at <= version; at++) {
      const { machine, fields } = this.#version(at);
      const migrate = at === from.version ? undefined : machine.migrate;
      if (migrate === undefined) {
        const filled = fields.filled({ value, deleted }, isForReader);
        hasGenerated ||= filled !== value && fields.lacksGenerated({ value, deleted });
        value = filled;
      } else {
        const old = copyOf(value) as never;
        value = ownState(
          asUser(() => migrate(old)),
          'migrate()',
        );
        deleted = fields.deletedIn(value);
      }
    }
    return { value: value === from.value && version > from.version ? copyOf(value) : value, deleted, hasGenerated };
  }

  #function(kind: CallKind, version: number, name: string): UserFunction {
    const functions = this.#version(version).machine[kind];
    if (Object.hasOwn(functions, name)) return functions[name] as UserFunction;
    const what = `${kind === 'commands' ? 'command' : 'query'} ${shown(name)}`;
    throw invalidArgument('name', `version ${version} of the machine has no ${what} on the serving member`);
  }

  #version(version: number): Version {
    const found = this.#versions[version - this.oldestVersion];
    if (found !== undefined) return found;
    throw version > this.version ? outdatedCode(this.version, version) : removedVersion(this.oldestVersion, version);
  }
}

function checkKey({ keyed }: AnyMachine, { key }: Pick<QueryContext, 'key'>): void {
  if (keyed === true && key === NO_KEY) throw invalidArgument('key', 'this machine is keyed, so a call needs a key');
}

/** Whatever the functions change is dropped. */
function valuesIn(indexes: IndexCode, state: object): IndexValues {
  return new Draft(state).run((draft) => indexes.valuesOf(draft));
}

function outcomeOf(run: UserFunction, context: QueryContext, state: unknown, args: readonly unknown[]): Uint8Array {
  const result = asUser(() => run.call(context, state, ...args));
  // It is refused below. Its rejection would end the process.
  if (result instanceof Promise) result.catch(() => undefined);
  return returned(result);
}

/** A copy, as it would be after a restart: it shares nothing with the user's variables. */
function ownState(state: unknown, name: string): object {
  checkState(state, name);
  return copyOf(state as object);
}

/** The error for code that is older than the instance or the cluster. */
function outdatedCode(own: number, used: number): FlotillaError<'IncompatibleVersion'> {
  const message =
    `version ${used} of the machine is in use, and this code has version ${own}; nothing was changed. ` +
    'Start it with the new code, which keeps the earlier versions as previous';
  return incompatibleVersion(`version ${own} of the machine`, `version ${used} of the machine`, message);
}

/** The error for code that has given up a version too early. */
export function removedVersion(
  oldest: number,
  stored: number,
  subject: string = 'the instance',
): FlotillaError<'IncompatibleVersion'> {
  const message =
    `${subject} is stored in version ${stored}, as after the restore of an old backup, and this code begins with version ${oldest}; ` +
    `nothing was changed. Start code that has version ${stored} as previous, and call migrateAll before you remove it`;
  return incompatibleVersion(`version ${oldest} of the machine, or later`, `version ${stored} of the machine`, message);
}
