import { badArgument, check, FUNCTION, invalidArgument, record } from '@flotilla/errors/internal';
import { type AnyMachine, checkStandIns, type Effects, machinesByName } from '@flotilla/machine/internal';
import { chosenKey, DEFAULT_MACHINE, headKeyOf, MACHINE_NAME } from '@flotilla/protocol/internal';
import { violated } from '../invariants/invariant.js';
import { BUSY_INSTANCES, machineSubject } from '../subjects/machine-subject.js';
import type { ApplicationTest } from './application-model.js';
import { callText } from './call-outcome.js';
import type { CallTally } from './call-tally.js';
import type { MachineTest } from './machine-model.js';
import type { UncheckedOptions } from './machine-options.js';
import type { Trial } from './trial.js';
import { TypedRehearsal } from './typed-rehearsal.js';
import { checkedRules } from './user-invariants.js';
import { WatchedMachine } from './watched-machine.js';

/** The trial of one or several typed machines. @throws {FlotillaError} InvalidArgument */
export function typedTrial(options: UncheckedOptions, tally: CallTally): Trial {
  const isByName = options.machines !== undefined;
  const machines = isByName ? testsByName(options) : [onlyTest(options, tally)];
  const commands = machines.flatMap(({ watched }) => Object.keys(watched.original.commands));
  if (!machines.some(callsCommand))
    throw invalidArgument('calls', `calls must have at least one command: ${commands.join(', ')}`);
  checkEffects(options.effects ?? {}, machines);
  const atRest = options.atRest === undefined ? undefined : checkedRules('atRest', options.atRest);
  const test: ApplicationTest = { machines, atRest, isByName };
  return {
    rehearse: (prng) => new TypedRehearsal(test, prng).run(tally),
    subject: machineSubject(test),
    faults: ['split', 'crash-in-split'],
  };
}

/** A machine may be tested without its receivers, so its messages to them are only counted. */
function onlyTest(options: UncheckedOptions, tally: CallTally): MachineTest {
  const { machine, name = DEFAULT_MACHINE, effects } = options;
  check('name', name, MACHINE_NAME);
  const watched = new WatchedMachine(machine as AnyMachine, [], { name: name as string, effects: effects as Effects });
  return { ...checkedTest(watched, options, ''), onUndelivered: (message) => tally.countUndelivered(message) };
}

/** `machines` is the whole application, so a message without a receiver is a bug. */
function testsByName(options: UncheckedOptions): MachineTest[] {
  for (const option of ['machine', 'name'] as const) {
    if (options[option] === undefined) continue;
    throw invalidArgument(
      option,
      `give ${option} or machines, not both; in machines, the unnamed one is called default`,
    );
  }
  const all = machinesByName(options);
  const names = [...all.keys()].join(', ');
  const byName = (option: 'calls' | 'keys' | 'invariants'): ReadonlyMap<string, unknown> => {
    const parts = new Map(Object.entries(record(option, options[option] ?? {})));
    const stray = [...parts.keys()].find((name) => !all.has(name));
    if (stray !== undefined) throw badArgument(option, `only contain the machines ${names}`, stray);
    return parts;
  };
  const [calls, keys, invariants] = [byName('calls'), byName('keys'), byName('invariants')];
  const hasReceiver = (name: string, command: string): boolean => Object.hasOwn(all.get(name)?.commands ?? {}, command);
  return Array.from(all, ([name, machine]) => {
    const watched = new WatchedMachine(machine, [], { name, effects: options.effects as Effects, hasReceiver });
    const own = { ...options, calls: calls.get(name) ?? {}, keys: keys.get(name), invariants: invariants.get(name) };
    return {
      ...checkedTest(watched, own, `.${name}`),
      onUndelivered: (message, call) =>
        violated(
          'undelivered',
          `${callText(call)} of ${name} sends ${message}, which is not a command of the machines ${names}.`,
        ),
    };
  });
}

/** @param path Follows the name of an option in messages */
function checkedTest(watched: WatchedMachine, options: UncheckedOptions, path: string): MachineTest {
  const { calls, keys = BUSY_INSTANCES, callers, invariants = {} } = options;
  if (!Array.isArray(keys) || keys.length === 0)
    throw badArgument(`keys${path}`, 'be an array with at least one key', keys);
  for (const key of keys) headKeyOf(chosenKey(key, `keys${path}`));
  if (callers !== undefined && !areNames(callers))
    throw badArgument('callers', 'be an array with at least one name', callers);
  const { commands, queries } = watched.original;
  const names = [...Object.keys(commands), ...Object.keys(queries)];
  if (typeof calls !== 'object')
    throw badArgument(`calls${path}`, 'be an object such as { add: (random) => [1, 2] }', calls);
  const drawn = Object.entries(record(`calls${path}`, calls));
  for (const [name, draw] of drawn) {
    if (!names.includes(name)) throw badArgument(`calls${path}`, `only contain ${names.join(', ')}`, name);
    check(`calls${path}.${name}`, draw, FUNCTION);
  }
  return {
    watched,
    keys: drawn.length === 0 ? [] : keys,
    callers,
    calls: calls as MachineTest['calls'],
    invariants: checkedRules(`invariants${path}`, invariants),
  };
}

function areNames(value: unknown): value is string[] {
  return Array.isArray(value) && value.length > 0 && value.every((name) => typeof name === 'string');
}

function callsCommand({ watched, calls }: MachineTest): boolean {
  return Object.keys(calls).some((name) => Object.hasOwn(watched.original.commands, name));
}

/** A simulation must never reach a real service, so each effect needs a stand-in. */
function checkEffects(standIns: object, tests: readonly MachineTest[]): void {
  const machines = tests.map(({ watched }) => watched.original);
  checkStandIns(standIns, machines);
  const needed = machines.flatMap(({ effects = {} }) => Object.keys(effects));
  const missing = needed.find((effect) => !Object.hasOwn(standIns, effect));
  if (missing !== undefined) throw invalidArgument('effects', `effects needs a stand-in for ${missing}`);
}
