import type { StandardSchema } from '@flotilla/client';
import { checkSchema } from '@flotilla/client/internal/machine';
import {
  badArgument,
  check,
  checkOptionNames,
  FLAG,
  FUNCTION,
  invalidArgument,
  POSITIVE,
  record,
} from '@flotilla/errors/internal';
import { checkState } from '@flotilla/machine-format/internal';
import { MACHINE_NAME } from '@flotilla/protocol/internal';
import type { QueryContext } from './contexts.js';
import { DEFINED_IN, filesCalling } from './defining-files.js';
import type {
  AnyMachine,
  Effects,
  Indexes,
  Machine,
  MachineDefinition,
  OwnEffectContext,
  OwnKey,
  Queries,
  StateFunctions,
  WithCheckedContext,
  WithContext,
  WithOwnInstance,
} from './machine-types.js';
import { checkPlainData } from './plain-data.js';

const INDEXES_MAX = 16;
const VERSION_MAX = 10_000;

/** Shared by all copies of this package, such as the ESM and the CommonJS one. */
const BRAND = Symbol.for('flotilla.machine');

/**
 * Defines a replicated state machine by its state, commands and queries. A command that throws changes nothing.
 *
 * @example
 * ```ts
 * const account = defineMachine({
 *   initial: () => ({ balance: 0 }),
 *   commands: { deposit: (state, amount: number) => (state.balance += amount) },
 *   queries: { balance: (state) => state.balance },
 * });
 * ```
 * @throws {FlotillaError} InvalidArgument
 */
export function defineMachine<
  State extends object,
  C extends StateFunctions<State>,
  Q extends Queries<State> = Record<never, never>,
  Previous extends AnyMachine = AnyMachine,
  Names extends PropertyKey = string,
  Functions = unknown,
  E extends Effects = Effects,
  I extends Indexes<State> = Record<never, never>,
  Keyed extends boolean = false,
  OwnCommands = unknown,
  OwnQueries = unknown,
>(
  definition: MachineDefinition<
    State,
    C,
    Q,
    Previous,
    E,
    I,
    QueryContext & OwnKey<Keyed>,
    OwnEffectContext<OwnCommands, OwnQueries> & OwnKey<Keyed>
  > &
    WithCheckedContext<Names, Functions, E, Keyed> &
    WithOwnInstance<OwnCommands, OwnQueries, Keyed>,
): Machine<State, WithContext<C>, Q, E, I, Keyed> {
  checkOptionNames(record('definition', definition), [
    'initial',
    'commands',
    'queries',
    'effects',
    'indexes',
    'indexRevisions',
    'schemas',
    'plainData',
    'keyed',
    'version',
    'previous',
    'migrate',
  ]);
  const {
    initial,
    commands,
    queries = {} as Q,
    effects,
    indexes,
    indexRevisions,
    schemas,
    plainData,
    keyed,
    previous,
    migrate,
  } = definition;
  check('initial', initial, FUNCTION);
  checkFunctions('commands', commands);
  checkFunctions('queries', queries);
  if (keyed !== undefined) check('keyed', keyed, FLAG);
  if (effects !== undefined) checkEffects(effects);
  if (indexes !== undefined) checkIndexes(indexes);
  if (indexRevisions !== undefined) checkRevisions(indexRevisions, indexes ?? {});
  const twice = Object.keys(queries).find((name) => Object.hasOwn(commands, name));
  if (twice !== undefined) throw invalidArgument('queries', `${twice} is both a command and a query`);
  if (schemas !== undefined) checkSchemas(schemas, { ...commands, ...queries });
  if (plainData !== undefined) checkPlainData(plainData, { ...commands, ...queries, ...effects });
  if (previous !== undefined || migrate !== undefined) checkMachine('previous', previous);
  if (migrate !== undefined) check('migrate', migrate, FUNCTION);
  const first = initial();
  checkState(first, 'initial()');
  const version = versionOf(definition.version, previous);
  return Object.freeze({
    [BRAND]: { first },
    [DEFINED_IN]: filesCalling(defineMachine),
    version,
    initial,
    commands: commands as WithContext<C>,
    queries,
    effects,
    indexes,
    indexRevisions,
    schemas,
    plainData,
    keyed,
    previous,
    migrate,
  });
}

function checkFunctions(argument: string, functions: unknown): void {
  for (const [name, value] of Object.entries(record(argument, functions))) {
    const path = `${argument}.${name}`;
    check(path, value, FUNCTION);
    if (name === 'then') throw invalidArgument(path, `${path} would make each instance a promise; choose another name`);
    if (Object.prototype.toString.call(value) === '[object Function]') continue;
    throw invalidArgument(path, `${path} must be a plain, synchronous function; do what must wait before the call`);
  }
}

function versionOf(given: number | undefined, previous: AnyMachine | undefined): number {
  const next = (previous?.version ?? 0) + 1;
  if (given === undefined) return next;
  check('version', given, POSITIVE);
  if (given > VERSION_MAX) throw badArgument('version', `be at most ${VERSION_MAX}`, given);
  if (previous !== undefined && given !== next)
    throw badArgument('version', `be ${next}, which follows previous`, given);
  return given;
}

function checkIndexes(indexes: unknown): void {
  checkFunctions('indexes', indexes);
  const names = Object.keys(indexes as object);
  if (names.length > INDEXES_MAX) throw badArgument('indexes', `have at most ${INDEXES_MAX} entries`, names.length);
  for (const name of names) check('a name in indexes', name, MACHINE_NAME);
}

/** A misspelt name would leave its index without the certainty that was asked for. */
function checkRevisions(revisions: unknown, indexes: object): void {
  for (const [name, revision] of Object.entries(record('indexRevisions', revisions))) {
    if (!Object.hasOwn(indexes, name)) throw invalidArgument(`indexRevisions.${name}`, `${name} is not an index`);
    if (revision !== undefined) check(`indexRevisions.${name}`, revision, POSITIVE);
  }
}

function checkEffects(effects: unknown): void {
  for (const [name, effect] of Object.entries(record('effects', effects))) check(`effects.${name}`, effect, FUNCTION);
}

/** The names of the effects in all versions of some machines. */
export function effectNamesOf(machines: Iterable<AnyMachine>): string[] {
  return [...new Set([...machines].flatMap(versionsOf).flatMap(({ effects = {} }) => Object.keys(effects)))];
}

/** A misspelt name would let a test run the real effect. @throws {FlotillaError} InvalidArgument */
export function checkStandIns(standIns: unknown, machines: Iterable<AnyMachine>): void {
  checkEffects(standIns);
  const known = effectNamesOf(machines);
  const unknown = Object.keys(standIns as object).find((name) => !known.includes(name));
  if (unknown !== undefined) throw invalidArgument(`effects.${unknown}`, `no machine has an effect ${unknown}`);
}

/** A misspelt name would leave its function unchecked. */
function checkSchemas(schemas: unknown, functions: object): void {
  for (const [name, schema] of Object.entries(record('schemas', schemas))) {
    if (!Object.hasOwn(functions, name))
      throw invalidArgument(`schemas.${name}`, `${name} is neither a command nor a query`);
    checkSchema(schema as StandardSchema, `schemas.${name}`);
  }
}

/** What `initial` returned when the machine was defined, which was a while before any later call. */
export function firstInitialOf(machine: AnyMachine): object | undefined {
  return (machine as { readonly [BRAND]?: { readonly first?: object } })[BRAND]?.first;
}

/** Whether `defineMachine` made the value. */
export function isMachine(value: unknown): value is AnyMachine {
  return typeof value === 'object' && value !== null && BRAND in value;
}

/** @throws {FlotillaError} InvalidArgument */
export function checkMachine(argument: string, value: unknown): void {
  if (!isMachine(value)) throw badArgument(argument, 'be the result of defineMachine', value);
}

/**
 * The versions that the code of a machine has, the oldest first. That is version 1, unless earlier ones were removed.
 */
export function versionsOf(machine: AnyMachine): readonly AnyMachine[] {
  return machine.previous === undefined ? [machine] : [...versionsOf(machine.previous), machine];
}
