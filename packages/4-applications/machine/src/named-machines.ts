import { badArgument, check, invalidArgument, record } from '@flotilla/errors/internal';
import { DEFAULT_MACHINE, MACHINE_NAME } from '@flotilla/protocol/internal';
import { checkMachine, isMachine } from './define-machine.js';
import type { AnyMachine } from './machine-types.js';

/**
 * Results of `defineMachine` or `defineDatabase`, by the names under which clients call them and their instances are
 * stored.
 */
export type Machines = Readonly<Record<string, AnyMachine>>;

/** All machines of a member. That of the option `machine` is called `default`. */
export type MachinesByName = ReadonlyMap<string, AnyMachine>;

const MACHINES_MAX = 256;

export const KEEP_DEFAULT_MACHINE: string =
  'this cluster has instances of a machine without a name. Keep that in the option machine, and name only the others: ' +
  'replicate({ machine: first, machines: { second } })';

/** Reads the options `machine` and `machines`, of which one is needed. @throws {FlotillaError} InvalidArgument */
export function machinesByName({
  machine,
  machines,
}: {
  readonly machine?: unknown;
  readonly machines?: unknown;
}): MachinesByName {
  const named = machines === undefined ? [] : Object.entries(record('machines', machines));
  if (named.length > MACHINES_MAX) throw badArgument('machines', `have at most ${MACHINES_MAX} entries`, named.length);
  const all = new Map<string, AnyMachine>();
  if (machine !== undefined || named.length === 0) {
    checkDefinition('machine', machine);
    all.set(DEFAULT_MACHINE, machine as AnyMachine);
  }
  for (const [name, each] of named) {
    check('a name in machines', name, MACHINE_NAME);
    checkDefinition(`machines.${name}`, each);
    if (all.has(name) || each === machine) {
      throw invalidArgument(
        `machines.${name}`,
        `the option machine already has the name "${DEFAULT_MACHINE}"; leave ${name} out of machines`,
      );
    }
    all.set(name, each as AnyMachine);
  }
  return all;
}

function checkDefinition(argument: string, value: unknown): void {
  if (!isMachine(value) && typeof value === 'object' && value !== null && 'migrations' in value)
    throw invalidArgument(argument, "pass the code of a database to defineDatabase of 'flotilla/sqlite' first");
  checkMachine(argument, value);
}
