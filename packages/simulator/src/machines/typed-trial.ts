import { badArgument, check, FUNCTION, invalidArgument, record } from '@flotilla/errors/internal';
import type { AnyMachine } from '@flotilla/machine';
import { machineSubject } from '../subjects/machine-subject.js';
import { MachineModel, type MachineTest } from './machine-model.js';
import { REHEARSED_CALLS, type Trial } from './trial.js';
import { WatchedMachine } from './watched-machine.js';

/** The time of the first command of a rehearsal, in ms since 1970. */
const START_MS = 1_700_000_000_000;
/** The time between two of its commands is below one of these, so that short and long deadlines pass (ms). */
const GAPS_MS = [1, 100, 1_000, 1_000, 60_000, 86_400_000];

/** The trial of a typed machine. @throws {FlotillaError} InvalidArgument */
export function typedTrial(machine: AnyMachine, test: MachineTest): Trial {
  checkTest(machine, test);
  const watched = new WatchedMachine(machine);
  return {
    rehearse(prng) {
      const model = new MachineModel(watched, test);
      let now = START_MS;
      for (let calls = 0; calls < REHEARSED_CALLS; calls++) {
        const call = model.draw(prng, prng.pick(test.keys));
        now += prng.integer(0, prng.pick(GAPS_MS));
        if (call.isCommand) model.apply(call, { now, seed: prng.u32() });
        else model.answer(call);
      }
    },
    subject: machineSubject(watched, test),
    faults: ['split', 'crash-in-split'],
  };
}

function checkTest({ commands, queries }: AnyMachine, { calls, keys }: MachineTest): void {
  if (!Array.isArray(keys) || keys.length === 0) throw badArgument('keys', 'be an array with at least one key', keys);
  const names = [...Object.keys(commands), ...Object.keys(queries)];
  if (typeof calls !== 'object') throw badArgument('calls', 'be an object such as { add: (random) => [1, 2] }', calls);
  for (const [name, draw] of Object.entries(record('calls', calls))) {
    if (!names.includes(name)) throw badArgument('calls', `only contain ${names.join(', ')}`, name);
    check(`calls.${name}`, draw, FUNCTION);
  }
  if (!Object.keys(calls).some((name) => Object.hasOwn(commands, name)))
    throw invalidArgument('calls', `calls must have at least one command: ${Object.keys(commands).join(', ')}`);
}
