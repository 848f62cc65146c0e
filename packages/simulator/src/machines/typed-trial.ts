import { badArgument, check, FUNCTION, invalidArgument, record } from '@flotilla/errors/internal';
import { headKeyOf, MACHINE_NAME } from '@flotilla/kv/internal/protocol';
import type { AnyMachine } from '@flotilla/machine';
import { checkStandIns } from '@flotilla/machine/internal';
import { machineSubject } from '../subjects/machine-subject.js';
import type { CallTally } from './call-tally.js';
import type { MachineTest } from './machine-model.js';
import type { Trial } from './trial.js';
import { TypedRehearsal } from './typed-rehearsal.js';
import { WatchedMachine } from './watched-machine.js';

/** The trial of a typed machine. @throws {FlotillaError} InvalidArgument */
export function typedTrial(machine: AnyMachine, test: MachineTest, tally: CallTally): Trial {
  checkTest(machine, test);
  checkOutboxTest(machine, test);
  const watched = new WatchedMachine(machine, [], test);
  return {
    rehearse: (prng) => new TypedRehearsal(watched, test, prng).run(tally),
    subject: machineSubject(watched, test),
    faults: ['split', 'crash-in-split'],
  };
}

/** A simulation must never reach a real service, so each effect needs a stand-in. */
function checkOutboxTest(machine: AnyMachine, { name, effects = {}, atRest = {} }: MachineTest): void {
  if (name !== undefined) check('name', name, MACHINE_NAME);
  for (const [rule, holds] of Object.entries(record('atRest', atRest))) check(`atRest.${rule}`, holds, FUNCTION);
  checkStandIns(effects, [machine]);
  const missing = Object.keys(machine.effects ?? {}).find((effect) => !Object.hasOwn(effects, effect));
  if (missing !== undefined) throw invalidArgument('effects', `effects needs a stand-in for ${missing}`);
}

function checkTest({ commands, queries }: AnyMachine, { calls, keys, callers = [''] }: MachineTest): void {
  if (!Array.isArray(keys) || keys.length === 0) throw badArgument('keys', 'be an array with at least one key', keys);
  for (const key of keys) headKeyOf(key);
  if (!Array.isArray(callers) || callers.length === 0 || callers.some((name) => typeof name !== 'string')) {
    throw badArgument('callers', 'be an array with at least one name', callers);
  }
  const names = [...Object.keys(commands), ...Object.keys(queries)];
  if (typeof calls !== 'object') throw badArgument('calls', 'be an object such as { add: (random) => [1, 2] }', calls);
  for (const [name, draw] of Object.entries(record('calls', calls))) {
    if (!names.includes(name)) throw badArgument('calls', `only contain ${names.join(', ')}`, name);
    check(`calls.${name}`, draw, FUNCTION);
  }
  if (!Object.keys(calls).some((name) => Object.hasOwn(commands, name)))
    throw invalidArgument('calls', `calls must have at least one command: ${Object.keys(commands).join(', ')}`);
}
