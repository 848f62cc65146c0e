import { refusalOf, type StateMachine } from '@flotilla/cluster/internal';
import { badArgument, invalidArgument, isBytes } from '@flotilla/errors/internal';
import type { Prng } from '@flotilla/runtime/virtual';
import { stateMachineSubject } from '../subjects/state-machine-subject.js';
import { rehearseBytes } from './byte-rehearsal.js';
import { type ByteChecks, CheckedByteMachine } from './checked-byte-machine.js';
import { REHEARSED_CALLS, type Trial } from './trial.js';

/** How many commands in a row the machine may refuse. */
const DRAWS_MAX = 1_000;

/** The trial of a machine over bytes. Its groups are not split, because its commands have no keys. */
export function byteTrial<Machine extends StateMachine>(
  checks: ByteChecks<Machine>,
  calls: (random: Prng) => Uint8Array,
): Trial {
  const judge = new CheckedByteMachine(checks).inner;
  const draw = (prng: Prng): Uint8Array => {
    for (let draws = 0; draws < DRAWS_MAX; draws++) {
      const command = calls(prng);
      if (!isBytes(command)) throw badArgument('calls', 'return a Uint8Array', command);
      if (refusalOf(judge, command) === undefined) return Uint8Array.from(command);
    }
    throw invalidArgument('calls', `the machine refused ${DRAWS_MAX} commands of calls in a row`);
  };
  return {
    rehearse: (prng) =>
      rehearseBytes(
        checks,
        Array.from({ length: REHEARSED_CALLS }, () => draw(prng)),
      ),
    subject: stateMachineSubject({
      create: () => new CheckedByteMachine(checks),
      draw,
      encode: (command) => command,
      decode: (result) => result,
      // There is no specification. The simulator's invariants compare the results and states of all replicas.
      model: { init: 0, step: () => 0 },
    }),
    faults: [],
  };
}
