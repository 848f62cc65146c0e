import type { StateMachine } from '@flotilla/cluster';
import { checkStateMachine, isOnDisk } from '@flotilla/cluster/internal';
import {
  badArgument,
  BYTES,
  check,
  checkOptionNames,
  FUNCTION,
  invalidArgument,
  LIST,
  record,
} from '@flotilla/errors/internal';
import type { ConformanceRunner } from '@flotilla/runtime/conformance';
import { COMMAND_CHECKS } from './command-checks.js';
import { DISK_CHECKS } from './disk-checks.js';
import { PINNED_QUERY_CHECKS, QUERY_CHECKS } from './query-checks.js';
import { SNAPSHOT_CHECKS } from './snapshot-checks.js';
import { SPLIT_CHECKS } from './split-checks.js';
import { type Checks, Trial, vshardsOf } from './trial.js';

/** Options for `machineConformance`. */
export interface MachineConformanceOptions {
  /** Makes a new, empty state machine each time it is called. The machine must have `query`. */
  readonly create: () => StateMachine;
  /** At least two valid commands, in order. Some should depend on the command before them, or overwrite its data. */
  readonly commands: readonly Uint8Array[];
  /** Their answers should together show the whole state, since the suite compares states only by these answers. */
  readonly questions: readonly Uint8Array[];
  /** The key that `call` would get with a command. A machine with `dropVshard` needs it, and keys of two vShards. */
  readonly keyOf?: (command: Uint8Array) => string | Uint8Array;
}

/**
 * Registers the tests that every state machine over bytes must pass. Each test compares instances of the machine with
 * one that has applied the commands one by one. A machine on disk gets temporary folders, so it needs Node or Deno.
 *
 * @throws {FlotillaError} InvalidArgument
 */
export function machineConformance(runner: ConformanceRunner, options: MachineConformanceOptions): void {
  for (const name of ['describe', 'test']) check(`runner.${name}`, record('runner', runner)[name], FUNCTION);
  checkOptionNames(options, ['create', 'commands', 'questions', 'keyOf']);
  checkMessages('commands', options.commands, 2);
  checkMessages('questions', options.questions, 1);
  const machine = sampleOf(options.create);
  if (machine.dropVshard !== undefined || options.keyOf !== undefined) check('keyOf', options.keyOf, FUNCTION);
  if (machine.dropVshard !== undefined && new Set(vshardsOf(options)).size < 2)
    throw invalidArgument('commands', 'must have keys of at least two vShards, to test dropVshard');

  const register = (subject: string, checks: Checks): void =>
    runner.describe(subject, () => {
      for (const [name, body] of Object.entries(checks)) runner.test(name, () => Trial.run(options, body));
    });
  register('commands', COMMAND_CHECKS);
  register('queries', { ...QUERY_CHECKS, ...(machine.pinsQueries === true && PINNED_QUERY_CHECKS) });
  register('snapshots', SNAPSHOT_CHECKS);
  if (isOnDisk(machine)) register('state on disk', DISK_CHECKS);
  if (machine.dropVshard !== undefined) register('splits', SPLIT_CHECKS);
}

function checkMessages(argument: string, messages: readonly Uint8Array[], countMin: number): void {
  check(argument, messages, LIST);
  if (messages.length < countMin) throw badArgument(`${argument}.length`, `be ≥ ${countMin}`, messages.length);
  for (const [at, message] of messages.entries()) check(`${argument}[${at}]`, message, BYTES);
}

function sampleOf(create: () => StateMachine): StateMachine {
  check('create', create, FUNCTION);
  if (Function.prototype.toString.call(create).startsWith('class'))
    throw invalidArgument('create', 'must be a function such as () => new Counter(), got a class');
  const machine = create();
  checkStateMachine('create()', machine);
  check('create().query', record('create()', machine)['query'], FUNCTION);
  if (machine === create()) throw invalidArgument('create', 'must return a new state machine each time');
  if (isOnDisk(machine) && machine.fork !== undefined)
    throw invalidArgument('create().fork', 'must be left out: a machine on disk is split by dropVshard');
  if (!isOnDisk(machine) && machine.dropVshard !== undefined)
    throw invalidArgument('create().dropVshard', 'needs open, checkpoint and close. In memory, write fork instead');
  return machine;
}
